-- name: set_up
-- Rows must have the same text on all servers. `whole_tenant` is for the audit log's trigger.
set datestyle = 'ISO'; set intervalstyle = 'postgres'; set extra_float_digits = 1;
set bytea_output = 'hex'; set kilocam.whole_tenant = 'on';

-- name: tables
-- All tables and partitions with rows of tenants, or the one named $1. Without a primary key, the
-- columns that are never null identify a group of rows.
select c.relname::text as name, c.relkind = 'p' as is_parent,
  (select inhparent::regclass::text from pg_inherits where inhrelid = c.oid) as parent,
  array_agg(attname::text order by attnum) as columns,
  array_agg(attname::text order by attnum) filter (where attgenerated = '') as stored,
  array_agg(attname::text order by attnum)
    filter (where coalesce(attnum = any(i.indkey), attnotnull)) as key,
  bool_or(attstorage = 'e' and atttypid = 'bytea'::regtype) as has_blobs
from pg_class c join pg_policy p on p.polrelid = c.oid and p.polname = 'tenant_only'
  join pg_attribute on attrelid = c.oid and attnum > 0 and not attisdropped
  left join pg_index i on i.indrelid = c.oid and i.indisprimary
where c.relnamespace = 'kilocam'::regnamespace and c.relname = coalesce($1, c.relname)
  and c.relname <> all($2::text[])
group by c.oid order by 1;

-- name: sample_percent
-- The share of a table that has 8 MB; null if it is empty.
select 8e8::float8 / nullif(pg_relation_size(to_regclass($1)), 0);

-- name: sizes
-- Rows and bytes of each tenant in a table, from a sample of $1 percent.
select tenant, (count(*) * 100 / $1::float8)::bigint as rows,
  (count(*) / sum(count(*)) over () * pg_total_relation_size('{table}'))::bigint as bytes
from {table} tablesample system ($1::float8) group by tenant;

-- name: find_rows
-- The addresses of a tenant's rows in one table. The server keeps them beyond the transaction.
declare found no scroll cursor with hold for
select ctid::text as address from {table} where tenant = $1;

-- name: delete_found
-- Another tenant's row may have taken an address. `is true` keeps the planner from using the index
-- of tenants, with which each batch would read all rows of the tenant.
delete from {table} where ctid = any($2::text[]::tid[]) and (tenant = $1) is true;

-- name: read_found
-- Rows as text, by their addresses.
select array_agg(row({row})::text) from {table}
where ctid = any($2::text[]::tid[]) and (tenant = $1) is true;

-- name: read_keys
-- Rows as text, by distinct keys. `offset 0` forces the index, whatever the statistics say.
select array_agg(found.line) from jsonb_populate_recordset(null::{table}, $1::text::jsonb) k,
  lateral (select row({row})::text as line from {table} t where {same_key} offset 0) found;

-- name: delete_keys
-- Deletes rows by their keys.
delete from {table} where ctid = any(array(
  select found.ctid from jsonb_populate_recordset(null::{table}, $1::text::jsonb) k,
    lateral (select ctid from {table} t where {same_key} offset 0) found));

-- name: insert_rows
-- Into the partition itself, so that the parent's triggers do not count the rows again.
insert into {table} ({stored}) overriding system value
select {stored} from unnest($1::text[]::{table}[]) on conflict do nothing;

-- name: checksum
-- Of a tenant's rows but those with the keys $2; by default those that wait in the log.
with waiting as (
  select coalesce($2::text::jsonb, jsonb_agg(key), '[]') as keys from row_log
  where tenant = $1 and name = '{table}')
select count(*) as rows, sum(hashtextextended(row({row})::text, 0)) as hash,
  (select keys::text from waiting)
from {table} where tenant = $1 and ({key}) not in (
  select {key} from jsonb_populate_recordset(null::{table}, (select keys from waiting)));

-- name: add_trigger
-- The statement that logs the changes of tenant $2 in table $1 and its present and later partitions.
select format('create or replace trigger %I after insert or update or delete on %I for each row'
  ' execute function log_row(%L, %L)', 'move_' || hashtextextended($2, 0), $1::text, $2, $3::text[]);

-- name: drop_triggers
-- The statements that end the logging of a tenant.
select format('drop trigger %I on %s', tgname, tgrelid::regclass) as statement from pg_trigger
where tgname = 'move_' || hashtextextended($1, 0) and tgparentid = 0;

-- name: read_log
-- The oldest entries.
select id, name, key::text from row_log where tenant = $1 order by id limit $2;

-- name: delete_entries
-- Deletes replayed entries.
delete from row_log where tenant = $1 and id = any($2);

-- name: postpone_entries
-- Puts entries at the end of the log.
update row_log set id = default where tenant = $1 and id = any($2);

-- name: end_other_mover
-- Ends the session that holds the lock of a tenant's mover in this database.
select pg_terminate_backend(pid) from pg_locks
where locktype = 'advisory' and objsubid = 1
  and (classid::bigint << 32 | objid::bigint) = hashtextextended('mover/' || $1, 0)
  and database = (select oid from pg_database where datname = current_database());

-- name: lock_mover
-- Held until the session ends.
select pg_advisory_lock(hashtextextended('mover/' || $1, 0));

-- name: mark_source
-- Opens the source, if it has the valid copy of epoch $2. $3: whether the move goes on.
insert into fence select $1, $2::bigint, true, $3
where $2 = 1 or exists (select from fence where tenant = $1)
on conflict (tenant) do update set is_open = true, is_moving = $3
where fence.epoch = $2 and (fence.is_open or fence.is_moving);

-- name: close_fence
-- Closes a copy, unless it is of a later epoch than $2. $3: whether the move goes on.
insert into fence values ($1, 1, false, $3)
on conflict (tenant) do update set is_open = false, is_moving = $3 where fence.epoch <= $2;

-- name: open_target
-- Makes the copy the valid one after epoch $2; says whether that is done, now or earlier.
with opened as (
  update fence set epoch = $2::bigint + 1, is_open = true, is_moving = false
  where tenant = $1 and epoch <= $2 and is_moving returning true)
select exists (select from opened) or exists (select from fence where tenant = $1 and epoch > $2);

-- name: switch_directory
-- Changes nothing when it is repeated, also after a later move.
update directory set shard = $3, epoch = epoch + 1 where tenant = $1 and epoch = $2;

-- name: pause
-- Waits for the tenant's transactions; new ones wait from now on. The server ends the session of
-- a mover that freezes meanwhile.
set local lock_timeout = '500ms'; select pg_advisory_lock({lock}); set idle_session_timeout = '3s';

-- name: resume
-- Ends the pause.
select pg_advisory_unlock({lock}); reset idle_session_timeout;

-- name: sequences
-- The last value of each sequence that was used.
select sequencename::text as name, last_value from pg_sequences
where schemaname = 'kilocam' and last_value is not null;

-- name: raise_sequence
-- The gap covers values that other tenants take between the test and the change.
select setval($1::text::regclass, $2::bigint + 10000)
where coalesce(pg_sequence_last_value($1::text::regclass), 0) < $2;

-- name: present_change
-- No change and no cursor of this shard has a higher number.
select pg_current_xact_id()::text::bigint + changes_ahead();

-- name: raise_changes
-- Makes all further changes come after number {present}. Without the lock, a neighbour's open
-- transaction could commit a low number behind its readers. `only` leaves autovacuum alone.
do $$
declare
  needed constant bigint := {present} + 1 - pg_snapshot_xmin(pg_current_snapshot())::text::bigint;
begin
  if changes_ahead() < needed then
    lock table only event, only withdrawal in share row exclusive mode;
    execute format('create or replace function changes_ahead() returns bigint language sql '
      'immutable parallel safe as ''select %s::bigint''',
      greatest(changes_ahead(), needed + 1000000000));
  end if;
end $$;
