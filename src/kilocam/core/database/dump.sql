-- name: schemas
-- Our schemas. `is_unfinished`: the main one has the comment $1 of an import that has not ended.
select nspname::text as name, coalesce(obj_description(oid, 'pg_namespace') = $1, false) as is_unfinished,
  exists (select from pg_class where relnamespace = n.oid) as has_tables
from pg_namespace n where nspname ~ '^kilocam(_|$)' order by 1;

-- name: tables
-- All tables that hold rows, and the columns that are not computed. `hides_rows`: row security
-- would give this login only some of the rows, and no error.
select n.nspname::text as schema, c.relname::text as name, parent.relname::text as parent,
  c.oid::regclass::text as quoted,
  array(select attname::text from pg_attribute
        where attrelid = c.oid and attnum > 0 and not attisdropped and attgenerated = ''
        order by attnum) as columns,
  row_security_active(c.oid) and (
    exists (select from pg_policy p where p.polrelid = c.oid and not p.polpermissive)
    or not exists (
      select from pg_policy p where p.polrelid = c.oid and p.polcmd in ('*', 'r')
        and current_user::text::regrole::oid = any(p.polroles)
        and pg_get_expr(p.polqual, p.polrelid) = 'true')) as hides_rows
from pg_class c join pg_namespace n on n.oid = c.relnamespace
  left join pg_inherits i on i.inhrelid = c.oid left join pg_class parent on parent.oid = i.inhparent
where c.relkind = 'r' and n.nspname ~ '^kilocam(_|$)' order by 1, 2;

-- name: migrations
-- The applied migrations.
select schema, room, number, checksum from kilocam.migration order by 1, 2, 3;

-- name: key_ids
-- Tells the databases of different key files apart.
select id from kilocam.context_key order by 1;

-- name: sequences
-- The last value of each sequence that was used.
select format('%I.%I', schemaname, sequencename) as name, last_value from pg_sequences
where schemaname ~ '^kilocam(_|$)' and last_value is not null;

-- name: set_sequence
-- Continues a sequence after a value.
select setval($1::text::regclass, $2);

-- name: change_offsets
-- The functions whose value is added to a transaction's number to give the number of a change.
select n.nspname::text as schema from pg_proc p join pg_namespace n on n.oid = p.pronamespace
where p.proname = 'changes_ahead' and n.nspname ~ '^kilocam(_|$)';

-- name: next_transaction
-- No transaction of this snapshot has this number or a higher one.
select pg_snapshot_xmax(pg_current_snapshot())::text::bigint;

-- name: is_in_use
-- Whether a running Kilocam has connections to this database.
select exists (select from pg_stat_activity
               where datname = current_database() and usename = any($1::name[]));

-- name: is_forced
-- Whether row security applies to the owner of a table.
select relforcerowsecurity from pg_class where oid = $1::text::regclass;

-- name: directory
-- The shard of each tenant.
select tenant, shard from kilocam.directory;

-- name: moves
-- Moves and erasures of tenants; also those that have ended.
select id::text, title as tenant, kind = 'move_tenant' and state in ('queued', 'running') as is_moving
from kilocam.operation where tenant = '_system' and kind in ('move_tenant', 'erase_tenant');
