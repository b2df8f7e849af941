# SPDX-License-Identifier: GPL-3.0-or-later
"""Settings for a `containers` guest that needs no registry: its image is built in the guest and borrows its /usr."""

import hashlib

HOST = "app.musterkunde.example"
COMPOSE = """\
x-base: &base
  build:
    context: .
    dockerfile_inline: |
      FROM scratch
      ARG WORD="%s"
      ENV GREETING="$$WORD"
  init: true
  volumes: ["/usr:/usr:ro", "/usr/lib:/lib:ro", "/usr/lib64:/lib64:ro", "data:/data"]
services:
  prepare:
    <<: *base
    command: [/usr/bin/sh, -c, "test -e /data/id || cat /proc/sys/kernel/random/uuid >/data/id"]
  web:
    <<: *base
    depends_on: {prepare: {condition: service_completed_successfully}}
    restart: always
    ports: ["8080:8000"]
    environment: {PASSWORD: "${APP_PASSWORD}"}
    healthcheck: {test: [CMD, /usr/bin/test, "!", -e, /data/sick], interval: 20s, retries: 1}
    command:
      - /usr/bin/sh
      - -ec
      - |
        mkdir -p /site && cd /site && cp /data/id id
        echo "$$GREETING" >index.html
        printf %%s "$$PASSWORD" | sha256sum >digest
        exec /usr/bin/python3 -m http.server 8000
volumes:
  data:
"""


def settings(greeting: str = "Grüße") -> dict:
    return {"host": HOST, "port": 8080, "health_path": "/id", "passwords": ["APP_PASSWORD"],
            "compose": COMPOSE % greeting}  # fmt: skip


def digest_page(password: str) -> str:
    """What /digest returns if the container got this password."""
    return hashlib.sha256(password.encode()).hexdigest() + "  -\n"
