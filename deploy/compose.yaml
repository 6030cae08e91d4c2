# Kilocam on one machine; see docs/how-to/install.md. In this folder:
#   docker compose up --detach --build
#   docker compose exec kilocam kilocam link
name: kilocam

services:
  kilocam:
    image: ${KILOCAM_IMAGE:-localhost/kilocam}
    build:
      context: ..
      dockerfile: deploy/Dockerfile
      args:
        MODELS: ${MODELS:-}
    restart: unless-stopped
    # Kilocam stops its processes in order, the database last.
    stop_grace_period: 2m
    # As in the image; Podman drops that check when it builds in the OCI format.
    healthcheck:
      test: [CMD, kilocam, ping]
      interval: 30s
      timeout: 20s
      start_period: 5m
      retries: 3
    ports:
      # HTTP, only for this machine.
      - "127.0.0.1:8000:8000"
      # HTTPS, once you turn it on in Settings → Phone.
      - "8443:8443"
    volumes:
      # Footage, database, keys and added models. A folder of the host must belong to user 10001.
      - ${KILOCAM_VOLUME:-data}:/data
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    ulimits:
      nofile: 65536
    logging:
      # Unlike the default, it limits the size of the log.
      driver: local

volumes:
  data:
