# Three Parley servers on this machine. docs/operating/containers.md says more, also how to serve a team.
#
#   docker load -i parley-chat_*_linux_amd64.image.tar
#   docker compose up -d
#   docker compose exec first parleyd invite --admin    # open http://localhost:2058, and sign up with it
#   docker compose exec first parleyd status
#
# The first server founds the cluster, and writes a token into the volume "token". The others join with it.
# At later starts all three find their data, and only run.
name: parley

x-server: &server
  image: localhost/parley-chat:latest
  pull_policy: never
  network_mode: host # without TLS the page is served only on loopback
  restart: always # after a reboot, older versions of Podman start no container that has unless-stopped
  read_only: true
  tmpfs: [/tmp]
  cap_drop: [ALL]
  security_opt: ["no-new-privileges:true"]

services:
  first:
    <<: *server
    command: >
      init --team --serve --data /var/lib/parley --token-file /run/parley/token
      --advertise 127.0.0.1:2056 --metrics 127.0.0.1:2057 --web 127.0.0.1:2058
    volumes: ["first:/var/lib/parley", "token:/run/parley"]
  second:
    <<: *server
    command: >
      join --data /var/lib/parley --token-file /run/parley/token
      --advertise 127.0.0.1:3056 --metrics 127.0.0.1:3057 --web 127.0.0.1:3058
    volumes: ["second:/var/lib/parley", "token:/run/parley"]
    depends_on: [first] # started, not healthy: after a stop of all, no server is healthy alone
  third:
    <<: *server
    command: >
      join --data /var/lib/parley --token-file /run/parley/token
      --advertise 127.0.0.1:4056 --metrics 127.0.0.1:4057 --web 127.0.0.1:4058
    volumes: ["third:/var/lib/parley", "token:/run/parley"]
    depends_on: [first]

volumes:
  first:
  second:
  third:
  token:
