# Written by richtfest; changes are overwritten.
resource crm-1a2b3c4d {
    volume 0 {
        device minor 3;
        disk /dev/richtfest/crm-1a2b3c4d.data;
        meta-disk /dev/richtfest/crm-1a2b3c4d.meta;
    }
    volume 1 {
        device minor 259;
        disk /dev/richtfest/crm-1a2b3c4d.disk2.data;
        meta-disk /dev/richtfest/crm-1a2b3c4d.disk2.meta;
    }
    floating 10.22.0.1:7803;
    floating 10.22.0.2:7803;
    net {
        protocol C;
        allow-two-primaries yes;
        ping-timeout 40;
        max-buffers 8000;
        csums-alg sha256;
        after-sb-0pri discard-zero-changes;
        after-sb-1pri consensus;
    }
    disk {
        fencing resource-and-stonith;
        on-io-error detach;
        al-extents 3389;
        c-fill-target 2M;
        c-min-rate 1464k;
        c-max-rate 5859k;
    }
    handlers {
        fence-peer "/usr/bin/richtfest ha fence crm crm-1a2b3c4d 3 musterkunde-n1 n2";
        unfence-peer "/usr/bin/richtfest ha unfence crm crm-1a2b3c4d 3 musterkunde-n1 n2";
    }
}
