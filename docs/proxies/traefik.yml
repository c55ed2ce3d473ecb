# Traefik's static configuration. Save it as /etc/traefik/traefik.yml, and traefik-parley.yml beside it.

global:
  checkNewVersion: false
  sendAnonymousUsage: false

# Webhook URLs and query strings contain tokens, so omit the path if you turn on the access log:
# accessLog:
#   fields:
#     names:
#       RequestPath: drop

entryPoints:
  websecure:
    address: ":443"
    transport:
      respondingTimeouts:
        # By default a request ends after 60 s. The servers end an upload that stalls.
        readTimeout: 8h

providers:
  file:
    filename: /etc/traefik/traefik-parley.yml
