# Traefik's static configuration. Save it as /etc/traefik/traefik.yml, and traefik-parley.yml beside it.

global:
  checkNewVersion: false
  sendAnonymousUsage: false

entryPoints:
  websecure:
    address: ":443"

providers:
  file:
    filename: /etc/traefik/traefik-parley.yml
