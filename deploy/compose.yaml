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
        GRAPHICS: ${GRAPHICS:-}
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
      # Footage, database, keys and added models. A folder of the host must belong to `user`.
      - ${KILOCAM_VOLUME:-data}:/data
    user: ${KILOCAM_USER:-10001:10001}
    # Intel graphics: write GRAPHICS=intel into `.env`, and switch these two lines on.
    # `stat -c %g /dev/dri/renderD128` prints the number of the group.
    # devices: [/dev/dri]
    # group_add: ["105"]
    environment:
      # Only if `.env` sets them; see the profile `llm` below.
      KILOCAM_LLM__BASE_URL:
      KILOCAM_LLM__MODEL:
    read_only: true
    tmpfs: [/tmp]
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    ulimits:
      nofile: 65536
    logging:
      # Unlike the default, it limits the size of the log.
      driver: local

  # A language model on this machine; see docs/how-to/language-models.md. Write into `.env`:
  #   COMPOSE_PROFILES=llm
  #   KILOCAM_LLM__BASE_URL=http://ollama:11434/v1
  #   KILOCAM_LLM__MODEL=qwen3-vl:8b-instruct
  # Ollama asks for no key, so it gets no port of the machine.
  ollama:
    profiles: [llm]
    image: &ollama ${OLLAMA_IMAGE:-ollama/ollama:0.40.26}
    restart: unless-stopped
    environment:
      # Ollama silently drops what does not fit, and its default can be 4096.
      OLLAMA_CONTEXT_LENGTH: "16384"
      # The model stays loaded, with the instructions that it has read.
      OLLAMA_KEEP_ALIVE: "-1"
      OLLAMA_NO_CLOUD: "1"
    healthcheck:
      test: [CMD, ollama, list]
      interval: 10s
    volumes: ["ollama:/root/.ollama"]
    # Recording comes first; the default is 1024.
    cpu_shares: 256
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]
    logging:
      driver: local

  # Downloads the model unless it is there, and ends.
  ollama-pull:
    profiles: [llm]
    image: *ollama
    entrypoint: [sh, -c, 'ollama show "$$MODEL" || ollama pull "$$MODEL"']
    environment:
      MODEL: ${KILOCAM_LLM__MODEL:-}
      OLLAMA_HOST: ollama:11434
    depends_on:
      ollama: {condition: service_healthy}
    restart: on-failure:3
    cap_drop: [ALL]
    security_opt: ["no-new-privileges:true"]

volumes:
  data:
  ollama:
