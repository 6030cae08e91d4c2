-- name: placement
-- Placement of the proven tenant; the policy shows only its own row.
select shard, epoch from kilocam.directory where tenant = $1;

-- name: place
-- Places a new tenant; an existing one keeps its placement.
insert into kilocam.directory (tenant, region, shard, mode) values ($1, 'home', $2, 'rows')
on conflict (tenant) do nothing;

-- name: prove_tenant
-- Sets search path, tenant and proof. As parameters: other sessions can see the text of statements.
select 1, set_config('search_path', $1, true), set_config('kilocam.tenant', $2, true),
  set_config('kilocam.proof', $3, true);

-- name: pass_fence
-- The same, and the epoch of the tenant's copy on shard $4. A home without fences saves the call.
-- The size of a table is not that of the statement's snapshot, so it is read after the lock.
select case
    when not pg_try_advisory_xact_lock_shared(kilocam.fence_lock($2)) then 0
    when $4 = 'home' and pg_relation_size('kilocam.fence') = 0 then 1
    else kilocam.pass_fence($2, $4)
  end,
  set_config('search_path', $1, true),
  set_config('kilocam.tenant', $2, true), set_config('kilocam.proof', $3, true);

-- name: other_placements
-- Tenants that are not at home, or have been away.
select tenant, shard, epoch from kilocam.directory where shard <> 'home' or epoch > 1;

-- name: fences
-- The fences of this shard; the epoch of a closed one is 0.
select tenant, epoch * is_open::int as epoch from kilocam.fence;

-- name: listed_tenants
-- Those of some tenants that are in the directory.
select tenant from kilocam.directory where tenant = any($1);

-- name: fenced_tenants
-- Tenants whose rows on this shard control must not change.
select array(select kilocam.fenced_tenants());

-- name: follow_fences
-- Corrects a restored directory by the open copies on shard $1.
update kilocam.directory set shard = $1, epoch = copy.epoch
from unnest($2::text[], $3::bigint[]) copy (tenant, epoch)
where directory.tenant = copy.tenant and directory.epoch < copy.epoch
returning directory.tenant;

-- name: close_old_copy
-- Closes the copy of a tenant if it is older than epoch $2.
insert into kilocam.fence (tenant, is_open) values ($1, false)
on conflict (tenant) do update set is_open = false, is_moving = false
where fence.is_open and fence.epoch < $2;

-- name: last_known
-- The rows of subject $1 that were last read for some tenants.
select member, rows from kilocam.last_known where subject = $1 and member = any($2);

-- name: put_last_known
-- Stores the rows of subject $1 by tenant, and deletes those of erased tenants.
with erased as (
  delete from kilocam.last_known
  where subject = $1 and member not in (select tenant from kilocam.directory)
)
insert into kilocam.last_known
select '_system', $1, key, value from jsonb_each($2)
where key in (select tenant from kilocam.directory)
on conflict (tenant, subject, member) do update set rows = excluded.rows
where last_known.rows <> excluded.rows;

-- name: flushed_position
-- The position in the primary's log that includes all commits.
select pg_current_wal_flush_lsn();

-- name: replayed_position
-- How far a replica of shard $1 has come; no row on any other server.
select pg_last_wal_replay_lsn() where pg_is_in_recovery() and kilocam.own_shard_name() = $1;

-- name: name_shard
-- Stores the name of this shard, unless it has one.
insert into kilocam.shard_name values ($1) on conflict do nothing;

-- name: shard_name
-- The name under which this database became a shard.
select kilocam.own_shard_name();

-- name: shard_state
-- Size of the database, and whether it had pgvector when its tables were created.
select pg_database_size(current_database()) as size_bytes,
  exists (select from pg_extension where extname = 'vector')
    and (to_regclass('kilocam.likeness') is null or exists (select from pg_attribute
      where attrelid = to_regclass('kilocam.likeness') and attname = 'vector')) as has_pgvector;

-- name: tenant_counts
-- The number of tenants on each shard.
select shard, count(*) from kilocam.directory group by shard;

-- name: context_key
-- Stores the installation's key, with which proofs are checked.
insert into kilocam.context_key (id, inner_pad, outer_pad) values ($1, $2, $3)
on conflict (id) do nothing;

-- name: forget_other_context_keys
-- Deletes all other keys, so that proofs signed with them become invalid.
delete from kilocam.context_key where id <> $1;

-- name: make_partition
-- Creates the partition of one day (a date as text) for a table in the search path, with the same
-- policies.
select kilocam.make_partition(to_regclass($1), $2::text::date)::text;

-- name: outbox_tenants
-- Tenants with rows among the oldest 1000, oldest first.
select tenant from (select id, tenant from kilocam.outbox order by id limit 1000) w
group by tenant order by min(id);

-- name: outbox_own
-- Locks those tenants that no other process has locked, until the transaction ends. This keeps the
-- order within a tenant. Unlike row locks, advisory locks need no transaction number, which would
-- delay readers of changes.
select tenant from unnest($1::text[]) tenant
where pg_try_advisory_xact_lock(hashtextextended('outbox/' || tenant, 0));

-- name: outbox_rows
-- The oldest rows of the locked tenants.
select id, tenant, topic, body, created as created_us from kilocam.outbox
where tenant = any($1) order by id limit $2;

-- name: outbox_done
-- Deletes published rows.
delete from kilocam.outbox where id = any($1);

-- name: outbox_waiting
-- Number of waiting rows, and time of the oldest one; for metrics.
select count(*) as waiting, min(created) as oldest_us from kilocam.outbox;

-- name: exposed
-- Tables and partitions that the app login can access without the policies of kilocam.secure(), and
-- partitions with a grant of their own. Empty if all is well.
with recursive ours as (
  select c.oid, c.relname, n.nspname, c.relrowsecurity, c.relforcerowsecurity, c.relispartition
  from pg_class c join pg_namespace n on n.oid = c.relnamespace
  where c.relkind in ('r', 'p', 'm', 'v', 'f') and n.nspname ~ '^kilocam(_|$)'
), touched as (
  select *, has_table_privilege('kilocam_app', oid, 'select, insert, update, delete, truncate')
    or has_any_column_privilege('kilocam_app', oid, 'select, insert, update') as granted
  from ours
)
select format('%I.%I', nspname, relname) as name,
  case
    when relispartition and granted then 'the app has a grant on a partition'
    when not relrowsecurity then 'row security is off'
    when not relforcerowsecurity then 'row security is not forced on the owner'
    else 'its policies are not those that kilocam.secure() makes'
  end as why
from touched t
where (granted or relispartition) and (
  (relispartition and granted) or not relrowsecurity or not relforcerowsecurity
  or (select count(*) from pg_policy p where p.polrelid = t.oid) <> 2
  or not exists (
    select from pg_policy p where p.polrelid = t.oid and p.polname = 'tenant_only'
      and p.polcmd = '*' and p.polroles = array['kilocam_app'::regrole::oid]
      and pg_get_expr(p.polqual, p.polrelid) = pg_get_expr(p.polwithcheck, p.polrelid)
      and regexp_replace(pg_get_expr(p.polqual, p.polrelid), '\s+', ' ', 'g')
        in ('(tenant = ( SELECT kilocam.tenant() AS tenant))',
            '(tenant = ( SELECT tenant() AS tenant))'))
  or not exists (
    select from pg_policy p where p.polrelid = t.oid and p.polname = 'control'
      and p.polroles = array['kilocam_migrate'::regrole::oid]))
order by 1;

-- name: look_in
-- Sets the search path of the session.
select set_config('search_path', $1, false);

-- name: sizes
-- Bytes on disk by table, with all partitions: rows including TOAST, and indexes.
select coalesce(parent.relname, c.relname)::text as name,
  sum(pg_table_size(c.oid))::bigint as rows, sum(pg_indexes_size(c.oid))::bigint as indexes
from pg_class c join pg_namespace n on n.oid = c.relnamespace
  left join pg_inherits i on i.inhrelid = c.oid left join pg_class parent on parent.oid = i.inhparent
where c.relkind = 'r' and n.nspname = $1 group by 1 order by 1;

-- name: open_transactions
-- The oldest transaction on the server that may still write, and the next transaction number. Its
-- user may be hidden from us.
select pg_snapshot_xmin(now.seen)::text::bigint as oldest,
  pg_snapshot_xmax(now.seen)::text::bigint as next,
  (select format('%s (%s, database %s)', coalesce(nullif(application_name, ''), 'a program'),
                 usename, datname)
   from pg_stat_activity where backend_xid is not null order by age(backend_xid) desc limit 1) as who
from (select pg_current_snapshot() as seen) as now;

-- name: main_schema
-- The comment on schema $1, and whether its list of migrations belongs to another role than $2.
select obj_description(n.oid, 'pg_namespace') as comment, exists (
  select from pg_class where relnamespace = n.oid and relname = 'migration'
    and pg_get_userbyid(relowner) <> $2) as has_foreign_tables
from pg_namespace n where nspname = $1;

-- name: own_rights
-- The login, and whether it has what `bootstrap` needs.
select rolname::text, rolcreaterole, pg_has_role(datdba, 'usage') as owns_database
from pg_roles, pg_database where rolname = current_user and datname = current_database();

-- name: applied_migrations
-- The number of the last applied migration of each package.
select room, number from kilocam.applied_migrations();
