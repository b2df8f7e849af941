/* SPDX-License-Identifier: GPL-3.0-or-later */
/* The shipped key, and a real signature that it accepts. */
#pragma once

#define KEY "postinstall/recipes/nextcloud/release-key.pem"
/* Of nextcloud-12.0.0.zip: the signature that Nextcloud's update server sent. */
#define SIGNATURE                                                                                                      \
    "My4ZSUly2nD1t+pKhS4uzzlkVt08TQi64DbICxO2nIGB1I3RpyqXgd+BXWobTG35J7DiJ6LEbHw/YMuzYj/vi+XJ\n"                       \
    "xbmkGrsHxWhlc5jdn3sc406Dgr4ywyZztiS2SCMytTAg0vwiH3pBP68rx/2ltPN7hS3HkReqb/28rAegntXVd35R\n"                       \
    "9w9YGbOl4zfqmnSJzUBXGiOmKhh6KPcPaiavxDXCgR+4v2pgu9J3RmPgkq0m2AsDl6YPOxN+FGVHKbBPTJw0efCx\n"                       \
    "t7Q3Mdo70zmJbyE+Dal+UV+EgZC3tU+zd2vUckrs6B2xNoSBlo1UOjo2dL+1Gy7Ry+R0Y1eFw+XYJQ=="
