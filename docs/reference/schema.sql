-- Kilocam's database after all migrations, without the daily partitions.
-- Written by `python -m tools.schema`. To change the schema, add a migration: docs/design/database.md.
-- kilocam_owner owns all tables and functions. `secure` stands for the row security that it sets.

CREATE DATABASE kilocam WITH TEMPLATE = template0 ENCODING = 'UTF8' LOCALE_PROVIDER = builtin LOCALE = 'C' BUILTIN_LOCALE = 'C.UTF-8';
ALTER DATABASE kilocam OWNER TO postgres;
CREATE SCHEMA kilocam;
ALTER SCHEMA kilocam OWNER TO kilocam_owner;
CREATE EXTENSION IF NOT EXISTS btree_gin WITH SCHEMA public;
CREATE EXTENSION IF NOT EXISTS pg_trgm WITH SCHEMA public;
CREATE EXTENSION IF NOT EXISTS vector WITH SCHEMA public;
REVOKE CONNECT,TEMPORARY ON DATABASE kilocam FROM PUBLIC;
GRANT CONNECT ON DATABASE kilocam TO kilocam_migrate;
GRANT CONNECT ON DATABASE kilocam TO kilocam_app;
GRANT CREATE ON DATABASE kilocam TO kilocam_owner;
GRANT USAGE ON SCHEMA kilocam TO kilocam_migrate;
GRANT USAGE ON SCHEMA kilocam TO kilocam_app;
REVOKE USAGE ON SCHEMA public FROM PUBLIC;
GRANT USAGE ON SCHEMA public TO kilocam_owner;
GRANT USAGE ON SCHEMA public TO kilocam_migrate;
GRANT USAGE ON SCHEMA public TO kilocam_app;

CREATE TABLE kilocam.alert (
    tenant text NOT NULL,
    number bigint NOT NULL,
    search text NOT NULL,
    event uuid NOT NULL,
    start timestamp with time zone NOT NULL,
    at timestamp with time zone DEFAULT now() NOT NULL,
    checked_box jsonb,
    not_checked boolean DEFAULT false NOT NULL,
    region_camera text,
    region_number bigint,
    detail jsonb DEFAULT '{}'::jsonb NOT NULL,
    origin text GENERATED ALWAYS AS (
CASE
    WHEN (ascii(search) = 30) THEN 'central'::text
    WHEN starts_with(search, 'rule/'::text) THEN 'rule'::text
    ELSE 'local'::text
END) STORED NOT NULL
);
ALTER TABLE kilocam.alert ALTER COLUMN number ADD GENERATED ALWAYS AS IDENTITY;
ALTER TABLE ONLY kilocam.alert ADD CONSTRAINT alert_pkey PRIMARY KEY (tenant, number);
ALTER TABLE ONLY kilocam.alert ADD CONSTRAINT alert_tenant_search_event_key UNIQUE (tenant, search, event);
CREATE INDEX alert_tenant_event_idx ON kilocam.alert USING btree (tenant, event);
CREATE INDEX alert_tenant_number_idx ON kilocam.alert USING btree (tenant, number) WHERE (ascii(search) = 30);
CREATE INDEX alert_tenant_number_idx1 ON kilocam.alert USING btree (tenant, number) WHERE (ascii(search) <> 30);
CREATE INDEX alert_tenant_origin_number_idx ON kilocam.alert USING btree (tenant, origin, number);
CREATE TRIGGER not_erased BEFORE INSERT ON kilocam.alert FOR EACH ROW WHEN ((CURRENT_USER <> 'kilocam_migrate'::name)) EXECUTE FUNCTION kilocam.skip_erased_alert();
GRANT SELECT,INSERT,DELETE ON TABLE kilocam.alert TO kilocam_app;
SELECT kilocam.secure('kilocam.alert');

CREATE TABLE kilocam.alert_check (
    tenant text NOT NULL,
    search text NOT NULL,
    event uuid NOT NULL,
    start timestamp with time zone NOT NULL,
    camera text NOT NULL,
    best timestamp with time zone NOT NULL,
    queued timestamp with time zone DEFAULT now() NOT NULL,
    ready timestamp with time zone DEFAULT now(),
    attempts integer DEFAULT 0 NOT NULL,
    fits boolean,
    checked_box jsonb,
    due timestamp with time zone NOT NULL,
    detail jsonb DEFAULT '{}'::jsonb NOT NULL
);
ALTER TABLE ONLY kilocam.alert_check ADD CONSTRAINT alert_check_pkey PRIMARY KEY (tenant, search, event);
CREATE INDEX alert_check_tenant_due_idx ON kilocam.alert_check USING btree (tenant, due);
CREATE INDEX alert_check_tenant_queued_idx ON kilocam.alert_check USING btree (tenant, queued) WHERE (ready IS NOT NULL);
CREATE TRIGGER not_erased BEFORE INSERT ON kilocam.alert_check FOR EACH ROW WHEN ((CURRENT_USER <> 'kilocam_migrate'::name)) EXECUTE FUNCTION kilocam.skip_erased_alert();
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.alert_check TO kilocam_app;
SELECT kilocam.secure('kilocam.alert_check');

CREATE TABLE kilocam.alert_place (
    tenant text NOT NULL,
    changed bigint NOT NULL,
    event uuid NOT NULL,
    looked timestamp with time zone DEFAULT now() NOT NULL
);
ALTER TABLE ONLY kilocam.alert_place ADD CONSTRAINT alert_place_pkey PRIMARY KEY (tenant);
GRANT SELECT,INSERT,UPDATE ON TABLE kilocam.alert_place TO kilocam_app;
SELECT kilocam.secure('kilocam.alert_place');

CREATE TABLE kilocam.audit_log (
    tenant text NOT NULL,
    id uuid NOT NULL,
    at timestamp with time zone NOT NULL,
    actor text NOT NULL,
    actor_name text NOT NULL,
    address text NOT NULL,
    action text NOT NULL,
    camera text NOT NULL,
    detail text NOT NULL
);
ALTER TABLE ONLY kilocam.audit_log ADD CONSTRAINT audit_log_pkey PRIMARY KEY (tenant, at, id);
CREATE TRIGGER only_old BEFORE DELETE ON kilocam.audit_log FOR EACH ROW WHEN (((old.at >= (now() - '400 days'::interval)) AND (((CURRENT_USER = 'kilocam_migrate'::name) AND (current_setting('kilocam.whole_tenant'::text, true) = 'on'::text)) IS NOT TRUE))) EXECUTE FUNCTION kilocam.skip_row();
GRANT SELECT,INSERT,DELETE ON TABLE kilocam.audit_log TO kilocam_app;
SELECT kilocam.secure('kilocam.audit_log');

CREATE TABLE kilocam.backfill (
    tenant text NOT NULL,
    id uuid NOT NULL,
    key text,
    state text DEFAULT 'cancelled'::text NOT NULL,
    cameras text[] NOT NULL,
    classes text[] NOT NULL,
    since timestamp with time zone NOT NULL,
    until timestamp with time zone NOT NULL,
    plan jsonb NOT NULL,
    stretches integer DEFAULT 0 NOT NULL,
    looked integer DEFAULT 0 NOT NULL,
    unreadable integer DEFAULT 0 NOT NULL,
    events integer DEFAULT 0 NOT NULL,
    cost_us bigint DEFAULT 0 NOT NULL,
    created timestamp with time zone DEFAULT now() NOT NULL,
    updated timestamp with time zone DEFAULT now() NOT NULL,
    CONSTRAINT backfill_state_check CHECK ((state = ANY (ARRAY['queued'::text, 'running'::text, 'succeeded'::text, 'cancelled'::text])))
);
ALTER TABLE ONLY kilocam.backfill ADD CONSTRAINT backfill_pkey PRIMARY KEY (tenant, id);
ALTER TABLE ONLY kilocam.backfill ADD CONSTRAINT backfill_tenant_key_key UNIQUE (tenant, key);
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.backfill TO kilocam_app;
SELECT kilocam.secure('kilocam.backfill');

CREATE TABLE kilocam.backfill_tenant (
    tenant text NOT NULL,
    member text NOT NULL,
    asked timestamp with time zone DEFAULT now() NOT NULL
);
ALTER TABLE ONLY kilocam.backfill_tenant ADD CONSTRAINT backfill_tenant_pkey PRIMARY KEY (tenant, member);
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.backfill_tenant TO kilocam_app;
SELECT kilocam.secure('kilocam.backfill_tenant');

CREATE TABLE kilocam.camera (
    tenant text NOT NULL,
    id text NOT NULL,
    url text NOT NULL,
    detect_url text NOT NULL,
    sealed_url text NOT NULL,
    sealed_detect_url text NOT NULL,
    transport text NOT NULL,
    keep_us bigint,
    enabled boolean NOT NULL,
    declared boolean NOT NULL,
    version integer NOT NULL,
    created timestamp with time zone NOT NULL,
    updated timestamp with time zone NOT NULL,
    weight double precision DEFAULT 1 NOT NULL,
    options jsonb DEFAULT '{}'::jsonb NOT NULL,
    CONSTRAINT camera_keep_us_check CHECK ((keep_us > 0)),
    CONSTRAINT camera_weight_check CHECK ((weight > (0)::double precision))
);
ALTER TABLE ONLY kilocam.camera ADD CONSTRAINT camera_pkey PRIMARY KEY (tenant, id);
CREATE TRIGGER wake AFTER INSERT OR DELETE OR UPDATE ON kilocam.camera FOR EACH STATEMENT EXECUTE FUNCTION kilocam.wake_outbox();
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.camera TO kilocam_app;
SELECT kilocam.secure('kilocam.camera');

CREATE TABLE kilocam.camera_fault (
    tenant text NOT NULL,
    camera text NOT NULL,
    label text NOT NULL,
    of_site boolean NOT NULL,
    event uuid NOT NULL,
    start timestamp with time zone NOT NULL,
    ends timestamp with time zone NOT NULL,
    text text NOT NULL
);
ALTER TABLE ONLY kilocam.camera_fault ADD CONSTRAINT camera_fault_pkey PRIMARY KEY (tenant, camera, label, of_site);
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.camera_fault TO kilocam_app;
SELECT kilocam.secure('kilocam.camera_fault');

CREATE TABLE kilocam.camera_health (
    tenant text NOT NULL,
    camera text NOT NULL,
    turned timestamp with time zone,
    clock_offset_us bigint,
    clock_measured timestamp with time zone,
    rates jsonb DEFAULT '{}'::jsonb NOT NULL,
    usual_view bytea,
    view_saved timestamp with time zone
);
ALTER TABLE ONLY kilocam.camera_health ADD CONSTRAINT camera_health_pkey PRIMARY KEY (tenant, camera);
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.camera_health TO kilocam_app;
SELECT kilocam.secure('kilocam.camera_health');

CREATE TABLE kilocam.checkpoint (
    tenant text NOT NULL,
    partition smallint NOT NULL,
    version text NOT NULL,
    "position" text NOT NULL,
    updated timestamp with time zone DEFAULT now() NOT NULL
);
ALTER TABLE ONLY kilocam.checkpoint ADD CONSTRAINT checkpoint_pkey PRIMARY KEY (tenant, partition, version);
GRANT SELECT,INSERT,UPDATE ON TABLE kilocam.checkpoint TO kilocam_app;
SELECT kilocam.secure('kilocam.checkpoint');

CREATE TABLE kilocam.clip_part (
    tenant text NOT NULL,
    clip text NOT NULL,
    number integer NOT NULL,
    data bytea NOT NULL
);
ALTER TABLE ONLY kilocam.clip_part ALTER COLUMN data SET STORAGE EXTERNAL;
ALTER TABLE ONLY kilocam.clip_part ADD CONSTRAINT clip_part_pkey PRIMARY KEY (tenant, clip, number);
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.clip_part TO kilocam_app;
SELECT kilocam.secure('kilocam.clip_part');

CREATE TABLE kilocam.context_key (
    id text NOT NULL,
    inner_pad bytea NOT NULL,
    outer_pad bytea NOT NULL
);
ALTER TABLE ONLY kilocam.context_key ADD CONSTRAINT context_key_pkey PRIMARY KEY (id);

CREATE TABLE kilocam.contribution (
    tenant text NOT NULL,
    camera text NOT NULL,
    start timestamp with time zone NOT NULL,
    event uuid NOT NULL,
    label text NOT NULL,
    still boolean NOT NULL,
    first timestamp with time zone NOT NULL,
    last timestamp with time zone NOT NULL,
    best timestamp with time zone NOT NULL,
    score double precision NOT NULL,
    box jsonb NOT NULL,
    sights jsonb NOT NULL,
    colours text DEFAULT ''::text NOT NULL,
    sense text DEFAULT 'seen'::text NOT NULL,
    text text DEFAULT ''::text NOT NULL,
    plate text DEFAULT ''::text NOT NULL,
    quality real DEFAULT 0 NOT NULL,
    appearance bytea DEFAULT '\x'::bytea NOT NULL,
    tags text DEFAULT ''::text NOT NULL,
    sound text DEFAULT ''::text NOT NULL,
    state_box text DEFAULT ''::text NOT NULL,
    state text DEFAULT ''::text NOT NULL,
    person_event text DEFAULT ''::text NOT NULL,
    face text DEFAULT ''::text NOT NULL,
    person_id text DEFAULT ''::text NOT NULL,
    read_boxes text DEFAULT ''::text NOT NULL,
    found_by text DEFAULT ''::text NOT NULL
)
PARTITION BY RANGE (start);
ALTER TABLE ONLY kilocam.contribution ADD CONSTRAINT contribution_pkey PRIMARY KEY (tenant, camera, start, event);
CREATE INDEX contribution_tenant_event_idx ON ONLY kilocam.contribution USING btree (tenant, event);
GRANT SELECT,INSERT,DELETE ON TABLE kilocam.contribution TO kilocam_app;
GRANT UPDATE(label) ON TABLE kilocam.contribution TO kilocam_app;
GRANT UPDATE(plate) ON TABLE kilocam.contribution TO kilocam_app;
GRANT UPDATE(tags) ON TABLE kilocam.contribution TO kilocam_app;
GRANT UPDATE(face) ON TABLE kilocam.contribution TO kilocam_app;
GRANT UPDATE(person_id) ON TABLE kilocam.contribution TO kilocam_app;
GRANT UPDATE(read_boxes) ON TABLE kilocam.contribution TO kilocam_app;
SELECT kilocam.secure('kilocam.contribution');

CREATE TABLE kilocam.correction (
    tenant text NOT NULL,
    event uuid NOT NULL,
    camera text NOT NULL,
    detected text NOT NULL,
    label text,
    start timestamp with time zone NOT NULL,
    ends timestamp with time zone NOT NULL,
    best timestamp with time zone NOT NULL,
    box jsonb NOT NULL,
    pattern bytea,
    grid integer[],
    picture bytea,
    actor text NOT NULL,
    at timestamp with time zone DEFAULT clock_timestamp() NOT NULL
);
ALTER TABLE ONLY kilocam.correction ADD CONSTRAINT correction_pkey PRIMARY KEY (tenant, event);
CREATE INDEX correction_tenant_camera_at_event_idx ON kilocam.correction USING btree (tenant, camera, at DESC, event);
CREATE TRIGGER not_erased BEFORE INSERT ON kilocam.correction FOR EACH ROW WHEN ((CURRENT_USER <> 'kilocam_migrate'::name)) EXECUTE FUNCTION kilocam.clear_erased_pattern();
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.correction TO kilocam_app;
SELECT kilocam.secure('kilocam.correction');

CREATE TABLE kilocam.counted_day (
    tenant text NOT NULL,
    day timestamp with time zone NOT NULL,
    is_whole boolean DEFAULT false NOT NULL
);
ALTER TABLE ONLY kilocam.counted_day ADD CONSTRAINT counted_day_pkey PRIMARY KEY (tenant, day);
GRANT SELECT ON TABLE kilocam.counted_day TO kilocam_app;
SELECT kilocam.secure('kilocam.counted_day');

CREATE TABLE kilocam.description_budget (
    tenant text NOT NULL,
    day date NOT NULL,
    asked integer NOT NULL
);
ALTER TABLE ONLY kilocam.description_budget ADD CONSTRAINT description_budget_pkey PRIMARY KEY (tenant, day);
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.description_budget TO kilocam_app;
SELECT kilocam.secure('kilocam.description_budget');

CREATE TABLE kilocam.digest_sent (
    tenant text NOT NULL,
    day date NOT NULL,
    claimed timestamp with time zone NOT NULL,
    sent timestamp with time zone
);
ALTER TABLE ONLY kilocam.digest_sent ADD CONSTRAINT digest_sent_pkey PRIMARY KEY (tenant, day);
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.digest_sent TO kilocam_app;
SELECT kilocam.secure('kilocam.digest_sent');

CREATE TABLE kilocam.directory (
    tenant text NOT NULL,
    region text NOT NULL,
    shard text NOT NULL,
    mode text NOT NULL,
    epoch bigint DEFAULT 1 NOT NULL,
    created timestamp with time zone DEFAULT now() NOT NULL,
    CONSTRAINT directory_mode_check CHECK ((mode = ANY (ARRAY['rows'::text, 'schema'::text, 'database'::text])))
);
ALTER TABLE ONLY kilocam.directory ADD CONSTRAINT directory_pkey PRIMARY KEY (tenant);
CREATE TRIGGER not_erased BEFORE INSERT ON kilocam.directory FOR EACH ROW EXECUTE FUNCTION kilocam.refuse_erased_tenant();
GRANT SELECT ON TABLE kilocam.directory TO kilocam_app;
GRANT INSERT(tenant) ON TABLE kilocam.directory TO kilocam_app;
GRANT INSERT(region) ON TABLE kilocam.directory TO kilocam_app;
GRANT INSERT(shard) ON TABLE kilocam.directory TO kilocam_app;
GRANT INSERT(mode) ON TABLE kilocam.directory TO kilocam_app;
SELECT kilocam.secure('kilocam.directory');

CREATE TABLE kilocam.dismissed_contribution (
    tenant text NOT NULL,
    event uuid NOT NULL,
    start timestamp with time zone NOT NULL,
    content jsonb NOT NULL
)
PARTITION BY RANGE (start);
ALTER TABLE ONLY kilocam.dismissed_contribution ADD CONSTRAINT dismissed_contribution_pkey PRIMARY KEY (tenant, event, start);
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.dismissed_contribution TO kilocam_app;
SELECT kilocam.secure('kilocam.dismissed_contribution');

CREATE TABLE kilocam.document (
    tenant text NOT NULL,
    kind text NOT NULL,
    id text NOT NULL,
    data jsonb NOT NULL
);
ALTER TABLE ONLY kilocam.document ADD CONSTRAINT document_pkey PRIMARY KEY (tenant, kind, id);
CREATE TRIGGER note_person AFTER DELETE ON kilocam.document FOR EACH ROW WHEN (((old.kind = 'known person'::text) AND ((old.data ->> 'name'::text) <> ''::text) AND (CURRENT_USER <> 'kilocam_migrate'::name))) EXECUTE FUNCTION kilocam.note_removal('person');
CREATE TRIGGER note_photo AFTER DELETE ON kilocam.document FOR EACH ROW WHEN (((old.kind = 'face photo'::text) AND (CURRENT_USER <> 'kilocam_migrate'::name))) EXECUTE FUNCTION kilocam.note_removal('photo');
CREATE TRIGGER note_user AFTER DELETE ON kilocam.document FOR EACH ROW WHEN (((old.kind = 'user'::text) AND (CURRENT_USER <> 'kilocam_migrate'::name))) EXECUTE FUNCTION kilocam.note_removal('user');
CREATE TRIGGER wake AFTER INSERT OR DELETE OR UPDATE ON kilocam.document FOR EACH STATEMENT EXECUTE FUNCTION kilocam.wake_outbox();
GRANT SELECT,INSERT,DELETE ON TABLE kilocam.document TO kilocam_app;
GRANT UPDATE(data) ON TABLE kilocam.document TO kilocam_app;
SELECT kilocam.secure('kilocam.document');

CREATE TABLE kilocam.erased_event (
    tenant text NOT NULL,
    event uuid NOT NULL
);
ALTER TABLE ONLY kilocam.erased_event ADD CONSTRAINT erased_event_pkey PRIMARY KEY (tenant, event);
GRANT SELECT,INSERT ON TABLE kilocam.erased_event TO kilocam_app;
SELECT kilocam.secure('kilocam.erased_event');

CREATE TABLE kilocam.erased_tenant (
    tenant text NOT NULL,
    cameras text[] NOT NULL,
    erased timestamp with time zone DEFAULT now() NOT NULL,
    deleted boolean DEFAULT false NOT NULL
);
ALTER TABLE ONLY kilocam.erased_tenant ADD CONSTRAINT erased_tenant_pkey PRIMARY KEY (tenant);
CREATE TRIGGER wake AFTER INSERT OR DELETE OR UPDATE ON kilocam.erased_tenant FOR EACH STATEMENT EXECUTE FUNCTION kilocam.wake_outbox();
GRANT SELECT(tenant) ON TABLE kilocam.erased_tenant TO kilocam_app;
SELECT kilocam.secure('kilocam.erased_tenant');

CREATE TABLE kilocam.erasure (
    tenant text NOT NULL,
    id text NOT NULL,
    camera text NOT NULL,
    start timestamp with time zone NOT NULL,
    ends timestamp with time zone NOT NULL,
    created timestamp with time zone DEFAULT now() NOT NULL,
    reports jsonb DEFAULT '{}'::jsonb NOT NULL,
    CONSTRAINT erasure_check CHECK ((ends > start))
);
ALTER TABLE ONLY kilocam.erasure ADD CONSTRAINT erasure_pkey PRIMARY KEY (tenant, id);
CREATE INDEX erasure_tenant_camera_ends_idx ON kilocam.erasure USING btree (tenant, camera, ends);
CREATE INDEX erasure_tenant_ends_idx ON kilocam.erasure USING btree (tenant, ends);
CREATE TRIGGER wake AFTER INSERT OR DELETE OR UPDATE ON kilocam.erasure FOR EACH STATEMENT EXECUTE FUNCTION kilocam.wake_outbox();
GRANT SELECT,INSERT ON TABLE kilocam.erasure TO kilocam_app;
GRANT UPDATE(reports) ON TABLE kilocam.erasure TO kilocam_app;
SELECT kilocam.secure('kilocam.erasure');

CREATE TABLE kilocam.event (
    tenant text NOT NULL,
    id uuid NOT NULL,
    start timestamp with time zone NOT NULL,
    ends timestamp with time zone NOT NULL,
    camera text NOT NULL,
    class text NOT NULL,
    still boolean NOT NULL,
    score double precision NOT NULL,
    box jsonb NOT NULL,
    best timestamp with time zone NOT NULL,
    changed bigint DEFAULT (((pg_current_xact_id())::text)::bigint + kilocam.changes_ahead()) NOT NULL,
    words text NOT NULL,
    document tsvector GENERATED ALWAYS AS (to_tsvector('english'::regconfig, words)) STORED NOT NULL,
    colours text DEFAULT ''::text NOT NULL,
    text text DEFAULT ''::text NOT NULL,
    zones text[] DEFAULT '{}'::text[] NOT NULL,
    description text DEFAULT ''::text NOT NULL,
    described_by text DEFAULT ''::text NOT NULL,
    plate text DEFAULT ''::text NOT NULL,
    plate_key text DEFAULT ''::text NOT NULL,
    arrived bigint DEFAULT (((pg_current_xact_id())::text)::bigint + kilocam.changes_ahead()) NOT NULL,
    former_classes text[] DEFAULT '{}'::text[] NOT NULL,
    tags text DEFAULT ''::text NOT NULL,
    sound text DEFAULT ''::text NOT NULL,
    state_box text DEFAULT ''::text NOT NULL,
    state text DEFAULT ''::text NOT NULL,
    person_event text DEFAULT ''::text NOT NULL,
    face text DEFAULT ''::text NOT NULL,
    person_id text DEFAULT ''::text NOT NULL,
    read_boxes text DEFAULT ''::text NOT NULL,
    found_by text DEFAULT ''::text NOT NULL,
    moves jsonb,
    hidden_by bigint
)
PARTITION BY RANGE (start);
ALTER TABLE ONLY kilocam.event ADD CONSTRAINT event_pkey PRIMARY KEY (tenant, id, start);
CREATE INDEX event_tenant_camera_start_id_idx ON ONLY kilocam.event USING btree (tenant, camera, start DESC, id DESC);
CREATE INDEX event_tenant_changed_id_idx ON ONLY kilocam.event USING btree (tenant, changed, id);
CREATE INDEX event_tenant_class_start_id_idx ON ONLY kilocam.event USING btree (tenant, class, start DESC, id DESC);
CREATE INDEX event_tenant_document_idx ON ONLY kilocam.event USING gin (tenant, document);
CREATE INDEX event_tenant_ends_idx ON ONLY kilocam.event USING btree (tenant, ends) WHERE ((ends - start) > '24:00:00'::interval);
CREATE INDEX event_tenant_ends_idx1 ON ONLY kilocam.event USING btree (tenant, ends) WHERE (moves IS NOT NULL);
CREATE INDEX event_tenant_person_id_start_idx ON ONLY kilocam.event USING btree (tenant, person_id, start DESC) WHERE (person_id <> ''::text);
CREATE INDEX event_tenant_plate_key_start_idx ON ONLY kilocam.event USING btree (tenant, plate_key, start DESC) WHERE (plate_key <> ''::text);
CREATE INDEX event_tenant_start_id_idx ON ONLY kilocam.event USING btree (tenant, start DESC, id DESC);
CREATE INDEX event_tenant_start_id_idx1 ON ONLY kilocam.event USING btree (tenant, start DESC, id DESC) WHERE (plate_key <> ''::text);
CREATE INDEX event_tenant_start_id_idx2 ON ONLY kilocam.event USING btree (tenant, start DESC, id DESC) WHERE (zones <> '{}'::text[]);
CREATE TRIGGER count_deleted AFTER DELETE ON kilocam.event REFERENCING OLD TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION kilocam.count_changed_events('-1');
CREATE TRIGGER count_inserted AFTER INSERT ON kilocam.event REFERENCING NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION kilocam.count_changed_events('1');
CREATE TRIGGER count_updated_new AFTER UPDATE ON kilocam.event REFERENCING OLD TABLE AS other NEW TABLE AS changed FOR EACH STATEMENT EXECUTE FUNCTION kilocam.count_changed_events('1');
CREATE TRIGGER count_updated_old AFTER UPDATE ON kilocam.event REFERENCING OLD TABLE AS changed NEW TABLE AS other FOR EACH STATEMENT EXECUTE FUNCTION kilocam.count_changed_events('-1');
CREATE TRIGGER not_erased BEFORE UPDATE OF description, plate, tags, face ON kilocam.event FOR EACH ROW WHEN (((CURRENT_USER <> 'kilocam_migrate'::name) AND (((new.description <> ''::text) AND (new.description <> old.description)) OR ((new.plate <> ''::text) AND (new.plate <> old.plate)) OR ((new.tags <> ''::text) AND (new.tags <> old.tags)) OR ((new.face <> ''::text) AND (new.face <> old.face))))) EXECUTE FUNCTION kilocam.skip_erased_enrichment();
CREATE TRIGGER set_plate_key BEFORE INSERT OR UPDATE OF plate ON kilocam.event FOR EACH ROW WHEN (((new.plate <> ''::text) OR (new.plate_key <> ''::text))) EXECUTE FUNCTION kilocam.set_plate_key();
GRANT SELECT,INSERT,DELETE ON TABLE kilocam.event TO kilocam_app;
GRANT UPDATE(changed) ON TABLE kilocam.event TO kilocam_app;
GRANT UPDATE(words) ON TABLE kilocam.event TO kilocam_app;
GRANT UPDATE(zones) ON TABLE kilocam.event TO kilocam_app;
GRANT UPDATE(description) ON TABLE kilocam.event TO kilocam_app;
GRANT UPDATE(described_by) ON TABLE kilocam.event TO kilocam_app;
GRANT UPDATE(plate) ON TABLE kilocam.event TO kilocam_app;
GRANT UPDATE(tags) ON TABLE kilocam.event TO kilocam_app;
GRANT UPDATE(face) ON TABLE kilocam.event TO kilocam_app;
GRANT UPDATE(person_id) ON TABLE kilocam.event TO kilocam_app;
GRANT UPDATE(read_boxes) ON TABLE kilocam.event TO kilocam_app;
GRANT UPDATE(hidden_by) ON TABLE kilocam.event TO kilocam_app;
SELECT kilocam.secure('kilocam.event');

CREATE TABLE kilocam.event_count (
    tenant text NOT NULL,
    day timestamp with time zone NOT NULL,
    camera text NOT NULL,
    class text NOT NULL,
    zones text[] NOT NULL,
    of_camera boolean NOT NULL,
    sums bytea
);
ALTER TABLE ONLY kilocam.event_count ADD CONSTRAINT event_count_pkey PRIMARY KEY (tenant, day, camera, class, zones, of_camera);
CREATE INDEX event_count_day_idx ON kilocam.event_count USING btree (day);
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.event_count TO kilocam_app;
SELECT kilocam.secure('kilocam.event_count');

CREATE TABLE kilocam.fence (
    tenant text NOT NULL,
    epoch bigint DEFAULT 1 NOT NULL,
    is_open boolean NOT NULL,
    is_moving boolean DEFAULT false NOT NULL
);
ALTER TABLE ONLY kilocam.fence ADD CONSTRAINT fence_pkey PRIMARY KEY (tenant);

CREATE TABLE kilocam.fleet_event (
    id bigint NOT NULL,
    tenant text NOT NULL,
    aggregate text NOT NULL,
    version integer NOT NULL,
    kind text NOT NULL,
    data jsonb NOT NULL,
    actor text NOT NULL,
    at timestamp with time zone DEFAULT now() NOT NULL,
    CONSTRAINT fleet_event_version_check CHECK ((version > 0))
);
ALTER TABLE kilocam.fleet_event ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY;
ALTER TABLE ONLY kilocam.fleet_event ADD CONSTRAINT fleet_event_pkey PRIMARY KEY (tenant, aggregate, version);
CREATE INDEX fleet_event_id_idx ON kilocam.fleet_event USING btree (id);
CREATE INDEX fleet_event_tenant_id_idx ON kilocam.fleet_event USING btree (tenant, id);
CREATE TRIGGER publish AFTER INSERT ON kilocam.fleet_event FOR EACH ROW EXECUTE FUNCTION kilocam.publish_fleet_event();
GRANT SELECT ON TABLE kilocam.fleet_event TO kilocam_app;
GRANT INSERT(tenant) ON TABLE kilocam.fleet_event TO kilocam_app;
GRANT INSERT(aggregate) ON TABLE kilocam.fleet_event TO kilocam_app;
GRANT INSERT(version) ON TABLE kilocam.fleet_event TO kilocam_app;
GRANT INSERT(kind) ON TABLE kilocam.fleet_event TO kilocam_app;
GRANT INSERT(data) ON TABLE kilocam.fleet_event TO kilocam_app;
GRANT INSERT(actor) ON TABLE kilocam.fleet_event TO kilocam_app;
SELECT kilocam.secure('kilocam.fleet_event');

CREATE TABLE kilocam.footage_key (
    tenant text NOT NULL,
    id bigint NOT NULL,
    wrapped text NOT NULL,
    created timestamp with time zone DEFAULT now() NOT NULL,
    CONSTRAINT footage_key_id_check CHECK ((id > 0))
);
ALTER TABLE ONLY kilocam.footage_key ADD CONSTRAINT footage_key_pkey PRIMARY KEY (tenant, id);
SELECT kilocam.secure('kilocam.footage_key');

CREATE TABLE kilocam.footage_order (
    tenant text NOT NULL,
    id uuid DEFAULT gen_random_uuid() NOT NULL,
    site text NOT NULL,
    camera text NOT NULL,
    start timestamp with time zone NOT NULL,
    ends timestamp with time zone NOT NULL,
    ordered_by text NOT NULL,
    ordered timestamp with time zone DEFAULT now() NOT NULL,
    come bigint DEFAULT 0 NOT NULL,
    size bigint DEFAULT 0 NOT NULL,
    ended timestamp with time zone,
    problem text DEFAULT ''::text NOT NULL
);
ALTER TABLE ONLY kilocam.footage_order ADD CONSTRAINT footage_order_pkey PRIMARY KEY (tenant, id);
CREATE INDEX footage_order_tenant_camera_ordered_idx ON kilocam.footage_order USING btree (tenant, camera, ordered);
CREATE INDEX footage_order_tenant_site_ordered_idx ON kilocam.footage_order USING btree (tenant, site, ordered) WHERE (ended IS NULL);
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.footage_order TO kilocam_app;
SELECT kilocam.secure('kilocam.footage_order');

CREATE TABLE kilocam.health_checker (
    tenant text NOT NULL,
    holder text NOT NULL,
    until timestamp with time zone NOT NULL
);
ALTER TABLE ONLY kilocam.health_checker ADD CONSTRAINT health_checker_pkey PRIMARY KEY (tenant);
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.health_checker TO kilocam_app;
SELECT kilocam.secure('kilocam.health_checker');

CREATE TABLE kilocam.hearing (
    tenant text NOT NULL,
    camera text NOT NULL,
    start timestamp with time zone NOT NULL,
    until timestamp with time zone NOT NULL,
    ends timestamp with time zone
);
ALTER TABLE ONLY kilocam.hearing ADD CONSTRAINT hearing_pkey PRIMARY KEY (tenant, camera, start);
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.hearing TO kilocam_app;
SELECT kilocam.secure('kilocam.hearing');

CREATE TABLE kilocam.imported_range (
    tenant text NOT NULL,
    camera text NOT NULL,
    start timestamp with time zone NOT NULL,
    ends timestamp with time zone NOT NULL,
    imported timestamp with time zone NOT NULL,
    CONSTRAINT imported_range_check CHECK ((ends > start))
);
ALTER TABLE ONLY kilocam.imported_range ADD CONSTRAINT imported_range_pkey PRIMARY KEY (tenant, camera, start);
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.imported_range TO kilocam_app;
SELECT kilocam.secure('kilocam.imported_range');

CREATE TABLE kilocam.last_known (
    tenant text NOT NULL,
    subject text NOT NULL,
    member text NOT NULL,
    rows jsonb NOT NULL
);
ALTER TABLE ONLY kilocam.last_known ADD CONSTRAINT last_known_pkey PRIMARY KEY (tenant, subject, member);
GRANT SELECT ON TABLE kilocam.last_known TO kilocam_app;
SELECT kilocam.secure('kilocam.last_known');

CREATE TABLE kilocam.likeness (
    tenant text NOT NULL,
    camera text NOT NULL,
    start timestamp with time zone NOT NULL,
    event uuid NOT NULL,
    label text NOT NULL,
    model text NOT NULL,
    at timestamp with time zone NOT NULL,
    vector public.halfvec NOT NULL,
    stored timestamp with time zone DEFAULT now(),
    is_isolated boolean DEFAULT false NOT NULL
)
PARTITION BY RANGE (start);
ALTER TABLE ONLY kilocam.likeness ADD CONSTRAINT likeness_pkey PRIMARY KEY (tenant, start, event, model);
CREATE INDEX likeness_tenant_camera_start_idx ON ONLY kilocam.likeness USING btree (tenant, camera, start);
CREATE INDEX likeness_tenant_event_idx ON ONLY kilocam.likeness USING btree (tenant, event);
CREATE INDEX likeness_tenant_model_stored_start_idx ON ONLY kilocam.likeness USING btree (tenant, model, stored, start) WHERE (stored IS NOT NULL);
CREATE INDEX likeness_tenant_start_idx ON ONLY kilocam.likeness USING btree (tenant, start) WHERE is_isolated;
CREATE TRIGGER not_erased BEFORE INSERT ON kilocam.likeness FOR EACH ROW WHEN ((CURRENT_USER <> 'kilocam_migrate'::name)) EXECUTE FUNCTION kilocam.skip_erased_moment();
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.likeness TO kilocam_app;
SELECT kilocam.secure('kilocam.likeness');

CREATE TABLE kilocam.migration (
    schema text NOT NULL,
    room text NOT NULL,
    number integer NOT NULL,
    name text NOT NULL,
    checksum text NOT NULL,
    applied timestamp with time zone DEFAULT now() NOT NULL
);
ALTER TABLE ONLY kilocam.migration ADD CONSTRAINT migration_pkey PRIMARY KEY (schema, room, number);

CREATE TABLE kilocam.moved_footage (
    tenant text NOT NULL,
    id text NOT NULL,
    camera text NOT NULL,
    start timestamp with time zone NOT NULL,
    ends timestamp with time zone NOT NULL,
    move jsonb NOT NULL,
    created timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    CONSTRAINT moved_footage_check CHECK ((ends > start))
);
ALTER TABLE ONLY kilocam.moved_footage ADD CONSTRAINT moved_footage_pkey PRIMARY KEY (tenant, id);
CREATE TRIGGER wake AFTER INSERT OR DELETE OR UPDATE ON kilocam.moved_footage FOR EACH STATEMENT EXECUTE FUNCTION kilocam.wake_outbox();
GRANT SELECT,INSERT ON TABLE kilocam.moved_footage TO kilocam_app;
SELECT kilocam.secure('kilocam.moved_footage');

CREATE TABLE kilocam.notification (
    tenant text NOT NULL,
    id bigint NOT NULL,
    owner text NOT NULL,
    rule text NOT NULL,
    rule_name text NOT NULL,
    kind text NOT NULL,
    camera text NOT NULL,
    label text NOT NULL,
    event text NOT NULL,
    at timestamp with time zone NOT NULL,
    last timestamp with time zone NOT NULL,
    count integer DEFAULT 1 NOT NULL,
    acknowledged boolean DEFAULT false NOT NULL,
    due timestamp with time zone DEFAULT now(),
    attempts integer DEFAULT 0 NOT NULL,
    reached text[] DEFAULT '{}'::text[] NOT NULL,
    problem text DEFAULT ''::text NOT NULL,
    not_checked boolean DEFAULT false NOT NULL,
    region text DEFAULT ''::text NOT NULL,
    detail jsonb DEFAULT '{}'::jsonb NOT NULL,
    topic text DEFAULT ''::text NOT NULL
);
ALTER TABLE kilocam.notification ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY;
ALTER TABLE ONLY kilocam.notification ADD CONSTRAINT notification_pkey PRIMARY KEY (tenant, id);
CREATE INDEX notification_tenant_camera_at_idx ON kilocam.notification USING btree (tenant, camera, at);
CREATE INDEX notification_tenant_due_idx ON kilocam.notification USING btree (tenant, due) WHERE (due IS NOT NULL);
CREATE INDEX notification_tenant_owner_id_idx ON kilocam.notification USING btree (tenant, owner, id);
CREATE INDEX notification_tenant_rule_at_idx ON kilocam.notification USING btree (tenant, rule, at);
CREATE TRIGGER not_erased BEFORE INSERT ON kilocam.notification FOR EACH ROW WHEN (((CURRENT_USER <> 'kilocam_migrate'::name) AND (new.event <> ''::text))) EXECUTE FUNCTION kilocam.skip_erased_moment();
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.notification TO kilocam_app;
SELECT kilocam.secure('kilocam.notification');

CREATE TABLE kilocam.notified (
    tenant text NOT NULL,
    rule text NOT NULL,
    key text NOT NULL,
    is_fault boolean NOT NULL,
    at timestamp with time zone DEFAULT now() NOT NULL,
    problem jsonb
);
ALTER TABLE ONLY kilocam.notified ADD CONSTRAINT notified_pkey PRIMARY KEY (tenant, rule, key);
CREATE INDEX notified_tenant_idx ON kilocam.notified USING btree (tenant) WHERE is_fault;
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.notified TO kilocam_app;
SELECT kilocam.secure('kilocam.notified');

CREATE TABLE kilocam.offered_camera (
    tenant text NOT NULL,
    camera text NOT NULL,
    last timestamp with time zone NOT NULL
);
ALTER TABLE ONLY kilocam.offered_camera ADD CONSTRAINT offered_camera_pkey PRIMARY KEY (tenant, camera);
GRANT SELECT,INSERT,UPDATE ON TABLE kilocam.offered_camera TO kilocam_app;
SELECT kilocam.secure('kilocam.offered_camera');

CREATE TABLE kilocam.operation (
    tenant text NOT NULL,
    id uuid DEFAULT gen_random_uuid() NOT NULL,
    kind text NOT NULL,
    title text DEFAULT ''::text NOT NULL,
    key text,
    fingerprint text DEFAULT ''::text NOT NULL,
    actor jsonb DEFAULT '{}'::jsonb NOT NULL,
    role text DEFAULT 'admin'::text NOT NULL,
    cameras text[] DEFAULT '{}'::text[] NOT NULL,
    trace text DEFAULT ''::text NOT NULL,
    state text DEFAULT 'queued'::text NOT NULL,
    ending text,
    is_final boolean DEFAULT false NOT NULL,
    input jsonb DEFAULT '{}'::jsonb NOT NULL,
    checkpoint jsonb DEFAULT '{}'::jsonb NOT NULL,
    progress double precision DEFAULT 0 NOT NULL,
    result jsonb DEFAULT '{}'::jsonb NOT NULL,
    error jsonb,
    due timestamp with time zone DEFAULT now(),
    worker text,
    attempt integer DEFAULT 0 NOT NULL,
    failures integer DEFAULT 0 NOT NULL,
    max_failures integer DEFAULT 1 NOT NULL,
    crashes integer DEFAULT 0 NOT NULL,
    created timestamp with time zone DEFAULT now() NOT NULL,
    updated timestamp with time zone DEFAULT now() NOT NULL,
    CONSTRAINT operation_ending_check CHECK ((ending = ANY (ARRAY['failed'::text, 'cancelled'::text]))),
    CONSTRAINT operation_state_check CHECK ((state = ANY (ARRAY['queued'::text, 'running'::text, 'succeeded'::text, 'failed'::text, 'cancelled'::text])))
);
ALTER TABLE ONLY kilocam.operation ADD CONSTRAINT operation_pkey PRIMARY KEY (tenant, id);
ALTER TABLE ONLY kilocam.operation ADD CONSTRAINT operation_tenant_key_key UNIQUE (tenant, key);
CREATE INDEX operation_due_idx ON kilocam.operation USING btree (due) WHERE (due IS NOT NULL);
CREATE INDEX operation_tenant_created_idx ON kilocam.operation USING btree (tenant, created);
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.operation TO kilocam_app;
SELECT kilocam.secure('kilocam.operation');

CREATE TABLE kilocam.outbox (
    id bigint NOT NULL,
    tenant text NOT NULL,
    topic text NOT NULL,
    body jsonb NOT NULL,
    created timestamp with time zone DEFAULT now() NOT NULL
);
ALTER TABLE kilocam.outbox ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY;
ALTER TABLE ONLY kilocam.outbox ADD CONSTRAINT outbox_pkey PRIMARY KEY (id);
CREATE INDEX outbox_tenant_id_idx ON kilocam.outbox USING btree (tenant, id);
CREATE TRIGGER wake AFTER INSERT ON kilocam.outbox FOR EACH STATEMENT EXECUTE FUNCTION kilocam.wake_outbox();
GRANT INSERT(tenant) ON TABLE kilocam.outbox TO kilocam_app;
GRANT INSERT(topic) ON TABLE kilocam.outbox TO kilocam_app;
GRANT INSERT(body) ON TABLE kilocam.outbox TO kilocam_app;
SELECT kilocam.secure('kilocam.outbox');

CREATE TABLE kilocam.parked_windows (
    tenant text NOT NULL,
    member text NOT NULL,
    id uuid DEFAULT gen_random_uuid() NOT NULL,
    windows jsonb NOT NULL
);
ALTER TABLE ONLY kilocam.parked_windows ADD CONSTRAINT parked_windows_pkey PRIMARY KEY (tenant, member, id);
GRANT SELECT,INSERT,DELETE ON TABLE kilocam.parked_windows TO kilocam_app;
SELECT kilocam.secure('kilocam.parked_windows');

CREATE TABLE kilocam.partition_tenant (
    tenant text NOT NULL,
    partition smallint NOT NULL,
    member text NOT NULL
);
ALTER TABLE ONLY kilocam.partition_tenant ADD CONSTRAINT partition_tenant_pkey PRIMARY KEY (tenant, partition, member);
GRANT SELECT,INSERT ON TABLE kilocam.partition_tenant TO kilocam_app;
SELECT kilocam.secure('kilocam.partition_tenant');

CREATE TABLE kilocam.picture_check (
    tenant text NOT NULL,
    camera text NOT NULL,
    event uuid NOT NULL,
    at timestamp with time zone NOT NULL,
    model text NOT NULL,
    masks text NOT NULL,
    questions bytea NOT NULL,
    yes real[] NOT NULL
)
PARTITION BY RANGE (at);
ALTER TABLE ONLY kilocam.picture_check ADD CONSTRAINT picture_check_pkey PRIMARY KEY (tenant, event, at, model, masks, questions);
CREATE TRIGGER not_erased BEFORE INSERT ON kilocam.picture_check FOR EACH ROW WHEN ((CURRENT_USER <> 'kilocam_migrate'::name)) EXECUTE FUNCTION kilocam.skip_erased_moment();
GRANT SELECT,INSERT,DELETE ON TABLE kilocam.picture_check TO kilocam_app;
SELECT kilocam.secure('kilocam.picture_check');

CREATE TABLE kilocam.removal (
    tenant text NOT NULL,
    id text DEFAULT gen_random_uuid() NOT NULL,
    kind text NOT NULL,
    subject text NOT NULL,
    created timestamp with time zone DEFAULT clock_timestamp() NOT NULL
);
ALTER TABLE ONLY kilocam.removal ADD CONSTRAINT removal_pkey PRIMARY KEY (tenant, id);
CREATE TRIGGER wake AFTER INSERT OR DELETE OR UPDATE ON kilocam.removal FOR EACH STATEMENT EXECUTE FUNCTION kilocam.wake_outbox();
GRANT SELECT,INSERT ON TABLE kilocam.removal TO kilocam_app;
SELECT kilocam.secure('kilocam.removal');

CREATE TABLE kilocam.retention_clock (
    single boolean DEFAULT true NOT NULL,
    memory text NOT NULL,
    CONSTRAINT retention_clock_single_check CHECK (single)
);
ALTER TABLE ONLY kilocam.retention_clock ADD CONSTRAINT retention_clock_pkey PRIMARY KEY (single);

CREATE TABLE kilocam.reviewed_event (
    tenant text NOT NULL,
    owner text NOT NULL,
    event text NOT NULL,
    at timestamp with time zone DEFAULT now() NOT NULL
);
ALTER TABLE ONLY kilocam.reviewed_event ADD CONSTRAINT reviewed_event_pkey PRIMARY KEY (tenant, owner, event);
GRANT SELECT,INSERT,DELETE ON TABLE kilocam.reviewed_event TO kilocam_app;
SELECT kilocam.secure('kilocam.reviewed_event');

CREATE TABLE kilocam.row_log (
    tenant text NOT NULL,
    id bigint NOT NULL,
    name text NOT NULL,
    key jsonb NOT NULL
);
ALTER TABLE kilocam.row_log ALTER COLUMN id ADD GENERATED ALWAYS AS IDENTITY;
ALTER TABLE ONLY kilocam.row_log ADD CONSTRAINT row_log_pkey PRIMARY KEY (tenant, id);

CREATE TABLE kilocam.rule (
    tenant text NOT NULL,
    camera text NOT NULL,
    name text NOT NULL,
    definition jsonb NOT NULL,
    version integer NOT NULL,
    updated timestamp with time zone NOT NULL
);
ALTER TABLE ONLY kilocam.rule ADD CONSTRAINT rule_pkey PRIMARY KEY (tenant, camera, name);
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.rule TO kilocam_app;
SELECT kilocam.secure('kilocam.rule');

CREATE TABLE kilocam.rule_hit (
    tenant text NOT NULL,
    camera text NOT NULL,
    rule text NOT NULL,
    at timestamp with time zone NOT NULL,
    event uuid NOT NULL,
    ordinal integer NOT NULL,
    kind text NOT NULL,
    version integer NOT NULL,
    label text NOT NULL,
    direction text,
    value double precision,
    uncertainty double precision
)
PARTITION BY RANGE (at);
ALTER TABLE ONLY kilocam.rule_hit ADD CONSTRAINT rule_hit_pkey PRIMARY KEY (tenant, camera, rule, at, event, ordinal, kind);
CREATE INDEX rule_hit_tenant_camera_at_idx ON ONLY kilocam.rule_hit USING btree (tenant, camera, at DESC);
CREATE INDEX rule_hit_tenant_event_idx ON ONLY kilocam.rule_hit USING btree (tenant, event);
GRANT SELECT,INSERT,DELETE ON TABLE kilocam.rule_hit TO kilocam_app;
SELECT kilocam.secure('kilocam.rule_hit');

CREATE TABLE kilocam.saved_search (
    tenant text NOT NULL,
    name text NOT NULL,
    query text NOT NULL,
    cameras text[] NOT NULL,
    labels text[] NOT NULL,
    words text NOT NULL,
    phrases text[] NOT NULL,
    since bigint DEFAULT (((pg_current_xact_id())::text)::bigint + kilocam.changes_ahead()) NOT NULL,
    created timestamp with time zone DEFAULT now() NOT NULL,
    zones text[] DEFAULT '{}'::text[] NOT NULL,
    has_checked_words boolean DEFAULT false NOT NULL,
    plate_keys text[],
    hours jsonb,
    timezone text DEFAULT ''::text NOT NULL,
    min_seconds integer DEFAULT 0 NOT NULL,
    description text DEFAULT ''::text NOT NULL,
    condition jsonb,
    origin text GENERATED ALWAYS AS (
CASE
    WHEN (ascii(name) = 30) THEN 'central'::text
    WHEN starts_with(name, 'rule/'::text) THEN 'rule'::text
    ELSE 'local'::text
END) STORED NOT NULL
);
ALTER TABLE ONLY kilocam.saved_search ADD CONSTRAINT saved_search_pkey PRIMARY KEY (tenant, name);
GRANT SELECT,INSERT,DELETE ON TABLE kilocam.saved_search TO kilocam_app;
GRANT UPDATE(plate_keys) ON TABLE kilocam.saved_search TO kilocam_app;
SELECT kilocam.secure('kilocam.saved_search');

CREATE TABLE kilocam.seen_mark (
    tenant text NOT NULL,
    id uuid NOT NULL,
    camera text NOT NULL,
    start timestamp with time zone NOT NULL,
    ends timestamp with time zone NOT NULL,
    classes text[],
    zones text[],
    event uuid,
    as_of bigint NOT NULL,
    seen boolean NOT NULL,
    whole boolean NOT NULL,
    actor text NOT NULL,
    at timestamp with time zone DEFAULT now() NOT NULL
);
CREATE INDEX seen_mark_tenant_camera_as_of_at_start_ends_idx ON kilocam.seen_mark USING btree (tenant, camera, as_of, at, start, ends) WHERE seen;
CREATE INDEX seen_mark_tenant_camera_ends_idx ON kilocam.seen_mark USING btree (tenant, camera, ends) WHERE (NOT seen);
CREATE INDEX seen_mark_tenant_ends_idx ON kilocam.seen_mark USING btree (tenant, ends) WHERE whole;
CREATE INDEX seen_mark_tenant_id_idx ON kilocam.seen_mark USING btree (tenant, id);
GRANT SELECT,INSERT,DELETE ON TABLE kilocam.seen_mark TO kilocam_app;
SELECT kilocam.secure('kilocam.seen_mark');

CREATE TABLE kilocam.sent_event (
    tenant text NOT NULL,
    id uuid NOT NULL,
    stream text NOT NULL,
    start timestamp with time zone NOT NULL,
    camera text NOT NULL
)
PARTITION BY RANGE (start);
ALTER TABLE ONLY kilocam.sent_event ADD CONSTRAINT sent_event_pkey PRIMARY KEY (tenant, id, stream, start);
GRANT SELECT,INSERT ON TABLE kilocam.sent_event TO kilocam_app;
SELECT kilocam.secure('kilocam.sent_event');

CREATE TABLE kilocam.shard_name (
    name text NOT NULL
);
CREATE UNIQUE INDEX shard_name_expr_idx ON kilocam.shard_name USING btree ((true));

CREATE TABLE kilocam.sound_progress (
    tenant text NOT NULL,
    camera text NOT NULL,
    start timestamp with time zone NOT NULL,
    until timestamp with time zone NOT NULL,
    ends timestamp with time zone
);
ALTER TABLE ONLY kilocam.sound_progress ADD CONSTRAINT sound_progress_pkey PRIMARY KEY (tenant, camera, start);
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.sound_progress TO kilocam_app;
SELECT kilocam.secure('kilocam.sound_progress');

CREATE TABLE kilocam.stage_count (
    tenant text NOT NULL,
    camera text NOT NULL,
    hour timestamp with time zone NOT NULL,
    version text NOT NULL,
    stage text NOT NULL,
    seen bigint NOT NULL,
    passed bigint NOT NULL,
    cost_us bigint NOT NULL
)
PARTITION BY RANGE (hour);
ALTER TABLE ONLY kilocam.stage_count ADD CONSTRAINT stage_count_pkey PRIMARY KEY (tenant, camera, hour, version, stage);
CREATE INDEX stage_count_tenant_hour_idx ON ONLY kilocam.stage_count USING btree (tenant, hour);
GRANT SELECT,INSERT,UPDATE ON TABLE kilocam.stage_count TO kilocam_app;
SELECT kilocam.secure('kilocam.stage_count');

CREATE TABLE kilocam.state_box (
    tenant text NOT NULL,
    id text NOT NULL,
    camera text NOT NULL,
    name text NOT NULL,
    box jsonb NOT NULL,
    states jsonb NOT NULL,
    words jsonb DEFAULT '[]'::jsonb NOT NULL,
    changed timestamp with time zone DEFAULT clock_timestamp() NOT NULL,
    state text DEFAULT ''::text NOT NULL,
    reason text DEFAULT ''::text NOT NULL,
    since timestamp with time zone DEFAULT '1970-01-01 00:00:00+00'::timestamp with time zone NOT NULL,
    seen timestamp with time zone DEFAULT '1970-01-01 00:00:00+00'::timestamp with time zone NOT NULL
);
ALTER TABLE ONLY kilocam.state_box ADD CONSTRAINT state_box_pkey PRIMARY KEY (tenant, id);
CREATE INDEX state_box_tenant_camera_idx ON kilocam.state_box USING btree (tenant, camera);
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.state_box TO kilocam_app;
SELECT kilocam.secure('kilocam.state_box');

CREATE TABLE kilocam.state_doubt (
    tenant text NOT NULL,
    box text NOT NULL,
    at timestamp with time zone NOT NULL,
    guess text NOT NULL,
    model text NOT NULL,
    appearance bytea NOT NULL
);
ALTER TABLE ONLY kilocam.state_doubt ADD CONSTRAINT state_doubt_pkey PRIMARY KEY (tenant, box, at);
CREATE TRIGGER not_erased BEFORE INSERT ON kilocam.state_doubt FOR EACH ROW WHEN ((CURRENT_USER <> 'kilocam_migrate'::name)) EXECUTE FUNCTION kilocam.skip_erased_state();
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.state_doubt TO kilocam_app;
SELECT kilocam.secure('kilocam.state_doubt');

CREATE TABLE kilocam.state_example (
    tenant text NOT NULL,
    box text NOT NULL,
    at timestamp with time zone NOT NULL,
    state text NOT NULL,
    model text NOT NULL,
    appearance bytea NOT NULL,
    picture bytea NOT NULL
);
ALTER TABLE ONLY kilocam.state_example ADD CONSTRAINT state_example_pkey PRIMARY KEY (tenant, box, at);
CREATE TRIGGER not_erased BEFORE INSERT ON kilocam.state_example FOR EACH ROW WHEN ((CURRENT_USER <> 'kilocam_migrate'::name)) EXECUTE FUNCTION kilocam.skip_erased_state();
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.state_example TO kilocam_app;
SELECT kilocam.secure('kilocam.state_example');

CREATE TABLE kilocam.stream_letter (
    tenant text NOT NULL,
    stream text NOT NULL,
    place text NOT NULL,
    event text NOT NULL,
    camera text NOT NULL,
    why text NOT NULL,
    body jsonb NOT NULL,
    at timestamp with time zone DEFAULT now() NOT NULL
);
ALTER TABLE ONLY kilocam.stream_letter ADD CONSTRAINT stream_letter_pkey PRIMARY KEY (tenant, stream, place);
CREATE INDEX stream_letter_tenant_stream_at_idx ON kilocam.stream_letter USING btree (tenant, stream, at);
CREATE TRIGGER not_erased BEFORE INSERT ON kilocam.stream_letter FOR EACH ROW WHEN (((CURRENT_USER <> 'kilocam_migrate'::name) AND ((new.body -> 'withdrawn'::text) = 'false'::jsonb))) EXECUTE FUNCTION kilocam.skip_erased_letter();
GRANT SELECT,INSERT,DELETE ON TABLE kilocam.stream_letter TO kilocam_app;
SELECT kilocam.secure('kilocam.stream_letter');

CREATE TABLE kilocam.stream_place (
    tenant text NOT NULL,
    stream text NOT NULL,
    place text NOT NULL,
    delivered bigint DEFAULT 0 NOT NULL,
    letters bigint DEFAULT 0 NOT NULL,
    updated timestamp with time zone DEFAULT now() NOT NULL,
    acknowledged timestamp with time zone,
    reported timestamp with time zone,
    is_failing boolean DEFAULT false NOT NULL,
    last_error text DEFAULT ''::text NOT NULL,
    failed timestamp with time zone,
    listed_since timestamp with time zone
);
ALTER TABLE ONLY kilocam.stream_place ADD CONSTRAINT stream_place_pkey PRIMARY KEY (tenant, stream);
GRANT SELECT,INSERT,UPDATE ON TABLE kilocam.stream_place TO kilocam_app;
SELECT kilocam.secure('kilocam.stream_place');

CREATE TABLE kilocam.tenant (
    tenant text NOT NULL,
    id text NOT NULL,
    name text NOT NULL,
    created timestamp with time zone NOT NULL
);
ALTER TABLE ONLY kilocam.tenant ADD CONSTRAINT tenant_pkey PRIMARY KEY (tenant, id);
GRANT SELECT,INSERT ON TABLE kilocam.tenant TO kilocam_app;
SELECT kilocam.secure('kilocam.tenant');

CREATE TABLE kilocam.token (
    tenant text NOT NULL,
    id text NOT NULL,
    role text NOT NULL,
    name text NOT NULL,
    hash text NOT NULL,
    created timestamp with time zone NOT NULL,
    expires timestamp with time zone,
    revoked timestamp with time zone,
    CONSTRAINT token_role_check CHECK ((role = ANY (ARRAY['admin'::text, 'operator'::text, 'viewer'::text, 'service'::text, 'site'::text])))
);
ALTER TABLE ONLY kilocam.token ADD CONSTRAINT token_pkey PRIMARY KEY (tenant, id);
CREATE TRIGGER note_token AFTER UPDATE OF revoked ON kilocam.token FOR EACH ROW WHEN (((old.revoked IS NULL) AND (new.revoked IS NOT NULL) AND (CURRENT_USER <> 'kilocam_migrate'::name))) EXECUTE FUNCTION kilocam.note_removal('token');
GRANT SELECT,INSERT ON TABLE kilocam.token TO kilocam_app;
GRANT UPDATE(revoked) ON TABLE kilocam.token TO kilocam_app;
SELECT kilocam.secure('kilocam.token');

CREATE TABLE kilocam.unsought (
    tenant text NOT NULL,
    camera text NOT NULL,
    start timestamp with time zone NOT NULL,
    partition smallint NOT NULL,
    classes text[] NOT NULL
)
PARTITION BY RANGE (start);
ALTER TABLE ONLY kilocam.unsought ADD CONSTRAINT unsought_pkey PRIMARY KEY (tenant, camera, start);
CREATE INDEX unsought_tenant_start_idx ON ONLY kilocam.unsought USING btree (tenant, start);
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.unsought TO kilocam_app;
SELECT kilocam.secure('kilocam.unsought');

CREATE TABLE kilocam.window_count (
    tenant text NOT NULL,
    camera text NOT NULL,
    hour timestamp with time zone NOT NULL,
    version text NOT NULL,
    outcome text NOT NULL,
    partition smallint NOT NULL,
    windows bigint NOT NULL,
    last timestamp with time zone NOT NULL
)
PARTITION BY RANGE (hour);
ALTER TABLE ONLY kilocam.window_count ADD CONSTRAINT window_count_pkey PRIMARY KEY (tenant, camera, hour, version, outcome);
CREATE INDEX window_count_tenant_hour_idx ON ONLY kilocam.window_count USING btree (tenant, hour);
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.window_count TO kilocam_app;
SELECT kilocam.secure('kilocam.window_count');

CREATE TABLE kilocam.window_pictures (
    tenant text NOT NULL,
    camera text NOT NULL,
    start timestamp with time zone NOT NULL,
    pictures bytea NOT NULL
)
PARTITION BY RANGE (start);
ALTER TABLE ONLY kilocam.window_pictures ADD CONSTRAINT window_pictures_pkey PRIMARY KEY (tenant, camera, start);
CREATE TRIGGER not_erased BEFORE INSERT ON kilocam.window_pictures FOR EACH ROW WHEN (((CURRENT_USER <> 'kilocam_migrate'::name) AND (((EXTRACT(epoch FROM new.start) - (10)::numeric) >= (NULLIF(current_setting('kilocam.erased_end'::text, true), ''::text))::numeric) IS NOT TRUE))) EXECUTE FUNCTION kilocam.skip_erased_window();
CREATE TRIGGER note_erased_end BEFORE INSERT ON kilocam.window_pictures FOR EACH STATEMENT WHEN ((CURRENT_USER <> 'kilocam_migrate'::name)) EXECUTE FUNCTION kilocam.note_erased_end();
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.window_pictures TO kilocam_app;
SELECT kilocam.secure('kilocam.window_pictures');

CREATE TABLE kilocam.window_state (
    tenant text NOT NULL,
    camera text NOT NULL,
    start timestamp with time zone NOT NULL,
    version text NOT NULL,
    ends timestamp with time zone NOT NULL,
    outcome text NOT NULL,
    partition smallint NOT NULL,
    queue_epoch bigint NOT NULL,
    queue_sequence bigint NOT NULL,
    looked timestamp with time zone,
    changed jsonb,
    stages jsonb
)
PARTITION BY RANGE (start);
ALTER TABLE ONLY kilocam.window_state ADD CONSTRAINT window_state_pkey PRIMARY KEY (tenant, camera, start, version);
CREATE TRIGGER add_stages AFTER INSERT ON kilocam.window_state REFERENCING NEW TABLE AS added FOR EACH STATEMENT EXECUTE FUNCTION kilocam.add_stages();
CREATE TRIGGER add_stages_again AFTER UPDATE ON kilocam.window_state REFERENCING NEW TABLE AS added FOR EACH STATEMENT EXECUTE FUNCTION kilocam.add_stages();
CREATE TRIGGER not_erased BEFORE INSERT ON kilocam.window_state FOR EACH ROW WHEN (((CURRENT_USER <> 'kilocam_migrate'::name) AND (new.changed IS NOT NULL) AND ((EXTRACT(epoch FROM new.start) >= (NULLIF(current_setting('kilocam.erased_end'::text, true), ''::text))::numeric) IS NOT TRUE))) EXECUTE FUNCTION kilocam.clear_erased_motion();
CREATE TRIGGER note_erased_end BEFORE INSERT ON kilocam.window_state FOR EACH STATEMENT WHEN ((CURRENT_USER <> 'kilocam_migrate'::name)) EXECUTE FUNCTION kilocam.note_erased_end();
CREATE TRIGGER take_stages AFTER UPDATE ON kilocam.window_state REFERENCING OLD TABLE AS removed FOR EACH STATEMENT EXECUTE FUNCTION kilocam.take_stages();
GRANT SELECT,INSERT,DELETE,UPDATE ON TABLE kilocam.window_state TO kilocam_app;
SELECT kilocam.secure('kilocam.window_state');

CREATE TABLE kilocam.window_state_folded (
    tenant text NOT NULL,
    camera text NOT NULL,
    hour timestamp with time zone NOT NULL,
    part integer NOT NULL,
    version text NOT NULL,
    outcome text NOT NULL,
    partition smallint NOT NULL,
    has_change boolean NOT NULL,
    stage_names text[],
    windows integer NOT NULL,
    last timestamp with time zone NOT NULL,
    starts bit varying NOT NULL,
    lengths bit varying NOT NULL,
    stage_numbers bit varying[] NOT NULL,
    unfolded timestamp with time zone[] DEFAULT '{}'::timestamp with time zone[] NOT NULL
)
PARTITION BY RANGE (hour);
ALTER TABLE ONLY kilocam.window_state_folded ADD CONSTRAINT window_state_folded_pkey PRIMARY KEY (tenant, camera, hour, part);
GRANT SELECT ON TABLE kilocam.window_state_folded TO kilocam_app;
GRANT UPDATE(unfolded) ON TABLE kilocam.window_state_folded TO kilocam_app;
SELECT kilocam.secure('kilocam.window_state_folded');

CREATE TABLE kilocam.withdrawal (
    tenant text NOT NULL,
    id uuid NOT NULL,
    start timestamp with time zone NOT NULL,
    camera text NOT NULL,
    class text NOT NULL,
    changed bigint DEFAULT (((pg_current_xact_id())::text)::bigint + kilocam.changes_ahead()) NOT NULL,
    former_classes text[] DEFAULT '{}'::text[] NOT NULL
)
PARTITION BY RANGE (start);
ALTER TABLE ONLY kilocam.withdrawal ADD CONSTRAINT withdrawal_pkey PRIMARY KEY (tenant, id, start);
CREATE INDEX withdrawal_tenant_changed_id_idx ON ONLY kilocam.withdrawal USING btree (tenant, changed, id);
GRANT SELECT,INSERT,UPDATE ON TABLE kilocam.withdrawal TO kilocam_app;
SELECT kilocam.secure('kilocam.withdrawal');

CREATE FUNCTION kilocam.add_stages() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
begin
  insert into stage_count (tenant, camera, hour, version, stage, seen, passed, cost_us)
  select tenant, camera, date_trunc('hour', start, 'UTC') as hour, version, stage.key,
    sum((stage.value->>0)::bigint), sum((stage.value->>1)::bigint), sum((stage.value->>2)::bigint)
  from added, jsonb_each(stages) stage
  group by tenant, camera, hour, version, stage.key
  order by tenant, camera, hour, version, stage.key
  on conflict (tenant, camera, hour, version, stage) do update set
    seen = stage_count.seen + excluded.seen,
    passed = stage_count.passed + excluded.passed,
    cost_us = stage_count.cost_us + excluded.cost_us;
  return null;
end $$;

CREATE FUNCTION kilocam.applied_migrations() RETURNS TABLE(room text, number integer)
    LANGUAGE sql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
  select m.room, max(m.number) from kilocam.migration m where m.schema = 'kilocam' group by m.room
$$;
REVOKE ALL ON FUNCTION kilocam.applied_migrations() FROM PUBLIC;
GRANT ALL ON FUNCTION kilocam.applied_migrations() TO kilocam_app;

CREATE FUNCTION kilocam.camera_windows(text, text, timestamp with time zone, timestamp with time zone) RETURNS TABLE(start timestamp with time zone, version text, ends timestamp with time zone, outcome text, partition smallint, has_change boolean, stages jsonb)
    LANGUAGE sql STABLE PARALLEL SAFE
    AS $_$
  select start, version, ends, outcome, partition, changed is not null, stages from window_state
  where tenant = $1 and camera = $2 and start >= $3 and start < $4
  union all
  select * from folded_windows($1, $2, $3, $4)
$_$;

CREATE FUNCTION kilocam.changes_ahead() RETURNS bigint
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$select 0::bigint$$;

CREATE FUNCTION kilocam.clear_erased_motion() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
  perform kilocam.hold_erasures(new.tenant, array[new.camera], new.start,
    new.ends - interval '1 microsecond');
  if found then
    new.changed := '[0, 0, 1, 1]';
  end if;
  return new;
end $$;

CREATE FUNCTION kilocam.clear_erased_pattern() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
  perform kilocam.hold_erasures(new.tenant, array[new.camera], new.best, new.best);
  if found then
    new.pattern := null;
    new.grid := null;
    new.picture := null;
  end if;
  return new;
end $$;

CREATE FUNCTION kilocam.count_below(packed bit varying, length integer, bound bigint) RETURNS integer
    LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE
    AS $$
declare
  list constant varbit := packed || B''; -- read from TOAST once
  smallest constant bigint := substring(list from 1 for 64)::bigint;
  width constant int := substring(list from 65 for 7)::int;
  low int := 0;
  high int := length;
  middle int;
begin
  while low < high loop
    middle := (low + high) / 2;
    if smallest + substring(list from 72 + middle * width for width)::bigint < bound then
      low := middle + 1;
    else
      high := middle;
    end if;
  end loop;
  return low;
end $$;

CREATE FUNCTION kilocam.count_changed_events() RETURNS trigger
    LANGUAGE plpgsql
    AS $_$
declare
  columns constant text := 'tenant, id, start, camera, class, zones, state_box';
  emptied tid[];
begin
  perform pg_advisory_xact_lock_shared(count_lock(tenant, day))
  from (select distinct tenant, date_trunc('day', start, 'UTC') as day from changed) days;
  if not found or not exists (
    select from changed, lateral (
      select from counted_day
      where tenant = changed.tenant and day = date_trunc('day', changed.start, 'UTC') offset 0) days
  ) then
    return null;
  end if;
  execute format($sql$
    with written as (
      insert into event_count as old_count
      select tenant, day, camera, class, zones, of_camera,
        string_agg(int4send(quarter::int) || int4send(events::int), '')
      from (
        select tenant, day, camera, class, zones,
          class = 'person' and substr(id::text, 15, 9) = '8b1c-a5e8' as of_camera,
          floor(date_part('epoch', start) / 900) as quarter, count(*) * $1 as events
        from (select %s from changed %s) each join counted_day using (tenant)
        where day = date_trunc('day', start, 'UTC')
          and (state_box = '' or right(id::text, 1) in ('1', '3'))
        group by 1, 2, 3, 4, 5, 6, 7
      ) each group by 1, 2, 3, 4, 5, 6 order by 1, 2, 3, 4, 5, 6
      on conflict (tenant, day, camera, class, zones, of_camera) do update set sums = (
        select string_agg(int4send(quarter) || int4send(events::int), '') from (
          select quarter, sum(events) as events from unpack_sums(old_count.sums || excluded.sums)
          group by quarter having sum(events) <> 0) each)
      returning ctid as address, sums
    )
    select array_agg(address) from written where sums is null
  $sql$, columns, case when tg_op = 'UPDATE' then format('except select %s from other', columns) end)
  into emptied using tg_argv[0]::integer;
  if emptied is not null then
    delete from event_count where ctid = any(emptied);
  end if;
  return null;
end $_$;

CREATE FUNCTION kilocam.count_lock(tenant text, day timestamp with time zone) RETURNS bigint
    LANGUAGE sql STABLE PARALLEL SAFE
    RETURN hashtextextended(((('count/'::text || tenant) || '/'::text) || (EXTRACT(epoch FROM day))::bigint), (0)::bigint);

CREATE FUNCTION kilocam.drop_days(parent regclass, before date) RETURNS SETOF text
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
declare
  part record;
begin
  for part in
    select c.oid::regclass::text as name from pg_inherits i join pg_class c on c.oid = i.inhrelid
    where i.inhparent = parent and c.relname ~ '_[0-9]{8}$'
      and to_date(right(c.relname, 8), 'YYYYMMDD') < before
    order by 1
  loop
    execute format('drop table %s', part.name);
    return next part.name;
  end loop;
end $_$;
REVOKE ALL ON FUNCTION kilocam.drop_days(parent regclass, before date) FROM PUBLIC;
GRANT ALL ON FUNCTION kilocam.drop_days(parent regclass, before date) TO kilocam_migrate;

CREATE FUNCTION kilocam.due_operations(kinds text[], within interval) RETURNS TABLE(tenant text, id text, kind text, worker text, is_ending boolean, due_s double precision)
    LANGUAGE plpgsql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET plan_cache_mode TO 'force_generic_plan'
    AS $$ begin return query
  select o.tenant, o.id::text, o.kind, o.worker, o.ending is not null,
    extract(epoch from o.due - now())::float8
  from kilocam.operation o
  where o.due <= now() + within and o.kind = any(kinds) and (select kilocam.tenant()) = '_system'
  order by o.due;
end $$;
ALTER FUNCTION kilocam.due_operations(kinds text[], within interval) OWNER TO kilocam_migrate;
REVOKE ALL ON FUNCTION kilocam.due_operations(kinds text[], within interval) FROM PUBLIC;
GRANT ALL ON FUNCTION kilocam.due_operations(kinds text[], within interval) TO kilocam_app;

CREATE FUNCTION kilocam.erase_waiting_changes(text, bigint, bigint, integer) RETURNS SETOF bigint
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
declare
  proven constant text := kilocam.tenant();
begin
  perform pg_advisory_xact_lock(hashtextextended('outbox/' || proven, 0));
  return query delete from kilocam.outbox where id = any(array(
    select id from kilocam.outbox where tenant = proven and topic = 'insights.' || $1
      and (body->'start_us')::bigint < $3 and (body->'end_us')::bigint >= $2
      and (body->>'kind' <> 'withdrawn' or concat(body->>'text', body->>'description') <> '')
    limit $4)) returning id;
end $_$;
ALTER FUNCTION kilocam.erase_waiting_changes(text, bigint, bigint, integer) OWNER TO kilocam_migrate;
REVOKE ALL ON FUNCTION kilocam.erase_waiting_changes(text, bigint, bigint, integer) FROM PUBLIC;
GRANT ALL ON FUNCTION kilocam.erase_waiting_changes(text, bigint, bigint, integer) TO kilocam_app;

CREATE FUNCTION kilocam.fence_lock(tenant text) RETURNS bigint
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    RETURN hashtextextended(('fence/'::text || tenant), (0)::bigint);

CREATE FUNCTION kilocam.fenced_tenants() RETURNS SETOF text
    LANGUAGE sql STABLE
    AS $$ select tenant from kilocam.fence where is_moving or not is_open $$;

CREATE FUNCTION kilocam.folded_windows(text, text, timestamp with time zone, timestamp with time zone) RETURNS TABLE(start timestamp with time zone, version text, ends timestamp with time zone, outcome text, partition smallint, has_change boolean, stages jsonb)
    LANGUAGE sql STABLE PARALLEL SAFE
    AS $_$
  select each.start, version, each.start + lengths[each.place] * interval '1 microsecond', outcome,
    partition, has_change,
    case when stage_names is not null then (
      select coalesce(jsonb_object_agg(name, jsonb_build_array(
        numbers[(3 * stage - 3) * windows + each.place],
        numbers[(3 * stage - 2) * windows + each.place],
        numbers[(3 * stage - 1) * windows + each.place])), '{}')
      from unnest(stage_names) with ordinality names (name, stage)) end
  from (
    select hour, version, outcome, partition, has_change, stage_names, unfolded,
      high - low as windows, unpack_numbers(array[starts], low, high) as starts,
      unpack_numbers(array[lengths], low, high) as lengths,
      unpack_numbers(stage_numbers, low, high) as numbers
    from window_state_folded,
      count_below(starts, windows,
        (date_part('epoch', greatest($3, hour) - hour) * 1e6)::bigint) low,
      count_below(starts, windows,
        (date_part('epoch', least($4, hour + interval '1 hour') - hour) * 1e6)::bigint) high
    where tenant = $1 and camera = $2 and hour >= date_trunc('hour', $3, 'UTC') and hour < $4
      and last >= $3
    offset 0
  ) fold, lateral (
    select hour + start_us * interval '1 microsecond' as start, place
    from unnest(starts) with ordinality packed (start_us, place)
  ) each
  where each.start <> all(unfolded)
$_$;

CREATE FUNCTION kilocam.follow_server(restored boolean) RETURNS boolean
    LANGUAGE plpgsql
    AS $$
declare
  known text := obj_description('changes_ahead()'::regprocedure, 'pg_proc');
  server text := (
    select system.system_identifier || '/' || checkpoint.timeline_id
    from pg_control_system() system, pg_control_checkpoint() checkpoint
  );
  upcoming bigint;
  latest bigint;
  moved boolean;
begin
  if known = server and not restored then
    return false;
  end if;
  lock table event, withdrawal in share row exclusive mode;
  upcoming := pg_current_xact_id()::text::bigint + changes_ahead();
  -- By tenant, as the index over changes has it: there may be millions of events.
  with recursive tenants as (
    select min(tenant) as tenant from event
    union all
    select (select min(tenant) from event where event.tenant > tenants.tenant) from tenants
    where tenants.tenant is not null
  )
  select greatest(upcoming, max(last.changed), (select max(changed) from withdrawal))
  into latest
  from tenants cross join lateral (
    select changed from event where event.tenant = tenants.tenant order by changed desc limit 1
  ) last;
  moved := restored or known is not null or latest > upcoming;
  if moved then
    execute format(
      'create or replace function changes_ahead() returns bigint language sql immutable '
      'parallel safe as %L',
      format('select %s::bigint', changes_ahead() + latest - upcoming + 1000000000)
    );
  end if;
  execute format('comment on function changes_ahead() is %L', server);
  return moved;
end
$$;

CREATE FUNCTION kilocam.hold_erasures(text, text[], timestamp with time zone, timestamp with time zone) RETURNS SETOF kilocam.erasure
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    SET plan_cache_mode TO 'force_generic_plan'
    AS $_$
begin
  perform pg_advisory_xact_lock_shared(hashtextextended('erasures of ' || $1, 0));
  return query select * from kilocam.erasure
    where tenant = $1 and camera = any($2) and ends > $3 and start <= $4;
end $_$;

CREATE FUNCTION kilocam.imported_at(text, text, timestamp with time zone) RETURNS timestamp with time zone
    LANGUAGE sql STABLE PARALLEL SAFE
    AS $_$
  select imported from (
    select ends, imported from imported_range where tenant = $1 and camera = $2 and start <= $3
    order by start desc limit 1
  ) last where ends > $3
$_$;
GRANT ALL ON FUNCTION kilocam.imported_at(text, text, timestamp with time zone) TO kilocam_app;

CREATE FUNCTION kilocam.list_moves(parts jsonb, start_us bigint, still boolean, earlier jsonb, arrived bigint) RETURNS jsonb
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$
  with part as (
    select (each->>0)::bool as is_still, (each->>1)::bigint as first_us, (each->>2)::bigint as last_us,
      nullif(each->3, 'null') as sights
    from jsonb_array_elements(parts) each
  ), moving as (
    select case when last_us - first_us > 60000000 then last_us else first_us end as first_us, last_us
    from part where not is_still
    union all
    select case when number = 2 then before_us else at_us end, at_us from part, lateral (
      select number, at_us, lag(at_us) over by_time as before_us,
        greatest(abs(x - lag(x) over by_time) + abs(y - lag(y) over by_time),
          abs(x - first_value(x) over lately) + abs(y - first_value(y) over lately)) as distance
      from jsonb_array_elements(sights) with ordinality each (sight, number), lateral (
        select (sight->>0)::bigint as at_us, (sight->2->>0)::float8 as x, (sight->2->>1)::float8 as y) box
      window by_time as (order by at_us), lately as (by_time range 10000000 preceding)
    ) steps where distance > 0.1
  ), joined as (
    select lower(span) as first_us, upper(span) - 60000000 as last_us
    from unnest((select range_agg(int8range(first_us, last_us + 60000000)) from moving)) span
  )
  select case when still or count(*) > 1 or min(first_us) > start_us + 10000000 then
    jsonb_agg(jsonb_build_array(first_us, last_us, coalesce(
      (select max((known->>2)::bigint) from jsonb_array_elements(earlier) known
        where (known->>0)::bigint < last_us + 60000000 and (known->>1)::bigint > first_us - 60000000),
      arrived)) order by first_us) end
  from joined
$$;

CREATE FUNCTION kilocam.log_row() RETURNS trigger
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
  if coalesce(new.tenant, old.tenant) = tg_argv[0] then
    insert into kilocam.row_log (tenant, name, key)
    select distinct tg_argv[0], tg_table_name, version - tg_argv[1]::text[]
    from (values (to_jsonb(old)), (to_jsonb(new))) versions (version) where version is not null;
  end if;
  return null;
end $$;
REVOKE ALL ON FUNCTION kilocam.log_row() FROM PUBLIC;

CREATE FUNCTION kilocam.make_partition(parent regclass, day date) RETURNS regclass
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
declare
  parent_name name;
  parent_schema name;
  made text;
begin
  select c.relname, n.nspname into strict parent_name, parent_schema
    from pg_class c join pg_namespace n on n.oid = c.relnamespace where c.oid = parent;
  made := format('%I.%I', parent_schema, parent_name || to_char(day, '"_"YYYYMMDD'));
  if to_regclass(made) is null then
    execute format('create table %s (like %s including all)', made, parent);
    perform kilocam.secure(made::regclass);
    execute format('alter table %s attach partition %s for values from (%L) to (%L)', parent, made,
      to_char(day, 'YYYY-MM-DD"T00:00:00Z"'), to_char(day + 1, 'YYYY-MM-DD"T00:00:00Z"'));
  end if;
  return made::regclass;
end $$;
REVOKE ALL ON FUNCTION kilocam.make_partition(parent regclass, day date) FROM PUBLIC;
GRANT ALL ON FUNCTION kilocam.make_partition(parent regclass, day date) TO kilocam_migrate;

CREATE FUNCTION kilocam.note_erased_end() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
declare
  claimed constant text := current_setting('kilocam.tenant', true);
begin
  perform pg_advisory_xact_lock_shared(hashtextextended('erasures of ' || claimed, 0));
  perform set_config('kilocam.erased_end',
    extract(epoch from coalesce(max(ends), '-infinity'))::text, true)
  from kilocam.erasure where tenant = claimed;
  return null;
end $$;

CREATE FUNCTION kilocam.note_removal() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
  insert into kilocam.removal (tenant, kind, subject) values (old.tenant, tg_argv[0], old.id);
  return null;
end $$;

CREATE FUNCTION kilocam.own_shard_name() RETURNS text
    LANGUAGE sql STABLE SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$ select name from kilocam.shard_name $$;

CREATE FUNCTION kilocam.pack_numbers(numbers bigint[]) RETURNS bit varying
    LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE
    AS $$
declare
  smallest bigint;
  width int;
begin
  select min(number), length(ltrim((max(number) - min(number))::bit(64)::text, '0'))
    into smallest, width from unnest(numbers) number;
  return smallest::bit(64) || width::bit(7) || array_to_string(array(
    select substring((number - smallest)::bit(64) from 65 - width) from unnest(numbers) number
  ), '')::varbit;
end $$;

CREATE FUNCTION kilocam.pass_fence(entering text, shard text) RETURNS bigint
    LANGUAGE plpgsql SECURITY DEFINER
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
declare
  found_epoch bigint;
begin
  if not pg_try_advisory_xact_lock_shared(kilocam.fence_lock(entering)) then
    return 0;
  end if;
  if shard <> 'home' then
    if not exists (select from kilocam.shard_name where name = shard) then
      return 0;
    end if;
  end if;
  select epoch * is_open::int into found_epoch from kilocam.fence where tenant = entering;
  return coalesce(found_epoch, 1);
end $$;

CREATE FUNCTION kilocam.publish_fleet_event() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
  insert into kilocam.outbox (tenant, topic, body) values (
    new.tenant, 'fleet.' || split_part(new.aggregate, '/', 1), jsonb_build_object(
      'event', new.id, 'aggregate', new.aggregate, 'version', new.version, 'kind', new.kind,
      'actor', new.actor));
  return null;
end $$;

CREATE FUNCTION kilocam.refuse_erased_tenant() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
  if exists (select from kilocam.erased_tenant where tenant = new.tenant) then
    return null;
  end if;
  return new;
end $$;

CREATE FUNCTION kilocam.secure(closed regclass) RETURNS void
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
declare
  column_number constant int2 := attnum from pg_attribute
    where attrelid = closed and attname = 'tenant' and attnotnull and not attisdropped;
begin
  if column_number is null then
    raise exception '% has no column "tenant text not null"', closed;
  end if;
  execute format('alter table %s enable row level security', closed);
  execute format('alter table %s force row level security', closed);
  execute format('create policy tenant_only on %s to kilocam_app'
    ' using (tenant = (select kilocam.tenant()))'
    ' with check (tenant = (select kilocam.tenant()))', closed);
  execute format('create policy control on %s to kilocam_migrate'
    ' using (true) with check (true)', closed);
  if not exists (select from pg_index where indrelid = closed and indkey[0] = column_number) then
    execute format('create index on %s (tenant)', closed);
  end if;
end $$;
REVOKE ALL ON FUNCTION kilocam.secure(closed regclass) FROM PUBLIC;

CREATE FUNCTION kilocam.set_plate_key() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
  new.plate_key := translate(new.plate, 'OI ', '01');
  return new;
end $$;

CREATE FUNCTION kilocam.skip_erased_alert() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
  perform from kilocam.erased_event where tenant = new.tenant and event = new.event;
  if not found then
    return new;
  end if;
  perform from kilocam.event where tenant = new.tenant and id = new.event;
  return case when found then new end;
end $$;

CREATE FUNCTION kilocam.skip_erased_enrichment() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
  perform from kilocam.erased_event where tenant = new.tenant and event = new.id;
  return case when not found then new end;
end $$;

CREATE FUNCTION kilocam.skip_erased_letter() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
  perform kilocam.hold_erasures(new.tenant, array[new.camera], '-infinity', 'infinity');
  if found then
    perform from kilocam.erased_event where tenant = new.tenant and event = new.event::uuid;
  end if;
  return case when not found then new end;
end $$;

CREATE FUNCTION kilocam.skip_erased_moment() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
  perform kilocam.hold_erasures(new.tenant, array[new.camera], new.at, new.at);
  return case when not found then new end;
end $$;

CREATE FUNCTION kilocam.skip_erased_state() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
  perform kilocam.hold_erasures(new.tenant,
    array(select camera from kilocam.state_box where tenant = new.tenant and id = new.box),
    new.at, new.at);
  return case when not found then new end;
end $$;

CREATE FUNCTION kilocam.skip_erased_window() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
  perform kilocam.hold_erasures(new.tenant, array[new.camera], new.start - interval '10 s',
    new.start + interval '10 s');
  return case when not found then new end;
end $$;

CREATE FUNCTION kilocam.skip_row() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$ begin return null; end $$;

CREATE FUNCTION kilocam.take_stages() RETURNS trigger
    LANGUAGE plpgsql
    AS $$
begin
  insert into stage_count (tenant, camera, hour, version, stage, seen, passed, cost_us)
  select tenant, camera, date_trunc('hour', start, 'UTC') as hour, version, stage.key,
    -sum((stage.value->>0)::bigint), -sum((stage.value->>1)::bigint),
    -sum((stage.value->>2)::bigint)
  from removed, jsonb_each(stages) stage
  group by tenant, camera, hour, version, stage.key
  order by tenant, camera, hour, version, stage.key
  on conflict (tenant, camera, hour, version, stage) do update set
    seen = stage_count.seen + excluded.seen,
    passed = stage_count.passed + excluded.passed,
    cost_us = stage_count.cost_us + excluded.cost_us;
  return null;
end $$;

CREATE FUNCTION kilocam.tenant() RETURNS text
    LANGUAGE plpgsql STABLE SECURITY DEFINER PARALLEL SAFE
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $_$
declare
  claimed constant text := nullif(current_setting('kilocam.tenant', true), '');
  proof constant text[] := string_to_array(current_setting('kilocam.proof', true), '.');
  key kilocam.context_key;
begin
  if claimed is null then
    return null;
  end if;
  select * into key from kilocam.context_key where id = proof[1];
  if (array_length(proof, 1) = 3 and proof[2] ~ '^[0-9]{1,12}$'
      and proof[3] = encode(sha256(key.outer_pad || sha256(
        key.inner_pad || convert_to(claimed || '.' || proof[2], 'UTF8'))), 'hex')) is not true
  then
    raise exception using errcode = 'insufficient_privilege',
      message = 'the tenant of this transaction is not proven';
  end if;
  if (proof[2]::bigint >= extract(epoch from now())) is not true then
    raise exception using errcode = 'insufficient_privilege',
      message = 'the proof of this transaction''s tenant has expired: '
        'the clocks of this machine and of the database differ';
  end if;
  return claimed;
end $_$;

CREATE FUNCTION kilocam.unpack_numbers(lists bit varying[], low integer, high integer) RETURNS bigint[]
    LANGUAGE plpgsql IMMUTABLE STRICT PARALLEL SAFE
    AS $$
declare
  numbers bigint[] := '{}';
  list varbit;
  smallest bigint;
  width int;
begin
  foreach list in array lists loop
    smallest := substring(list from 1 for 64)::bigint;
    width := substring(list from 65 for 7)::int;
    numbers := numbers || array(
      select smallest + substring(list from 72 + generate_series(low, high - 1) * width
        for width)::bigint);
  end loop;
  return numbers;
end $$;

CREATE FUNCTION kilocam.unpack_sums(sums bytea) RETURNS TABLE(quarter integer, events integer)
    LANGUAGE sql IMMUTABLE PARALLEL SAFE
    AS $$
  select ('x' || encode(substr(sums, at, 4), 'hex'))::bit(32)::int,
    ('x' || encode(substr(sums, at + 4, 4), 'hex'))::bit(32)::int
  from generate_series(1, length(sums), 8) at
$$;

CREATE FUNCTION kilocam.wake_outbox() RETURNS trigger
    LANGUAGE plpgsql
    SET search_path TO 'pg_catalog', 'pg_temp'
    AS $$
begin
  perform pg_notify('kilocam_outbox', '');
  return null;
end $$;
