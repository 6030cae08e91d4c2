-- name: footage_keys
-- The encrypted keys of all tenants that are not erased.
select tenant, id, wrapped from kilocam.footage_key
where tenant not in (select tenant from kilocam.erased_tenant);

-- name: add_footage_key
-- A key that this machine has made, unless its tenant was erased meanwhile.
insert into kilocam.footage_key (tenant, id, wrapped)
select $1, $2, $3 where not exists (select from kilocam.erased_tenant where tenant = $1)
on conflict do nothing;

-- name: erased_tenants
-- Erased tenants, and the cameras that they ever had.
select tenant, cameras from kilocam.erased_tenant order by tenant;

-- name: is_known
-- Whether a tenant exists, or was erased.
select exists (select from kilocam.directory where tenant = $1)
  or exists (select from kilocam.erased_tenant where tenant = $1);

-- name: camera_ids
-- All cameras that a tenant ever had; removed ones may still have footage.
select distinct split_part(aggregate, '/', 2) as id from fleet_event
where tenant = $1 and starts_with(aggregate, 'camera/') order by 1;

-- name: mark_erased
-- Destroys the keys, and takes the tenant out of the directory, so that no login acts for it.
with keys as (delete from kilocam.footage_key where tenant = $1),
  place as (delete from kilocam.directory where tenant = $1),
  listed as (delete from tenant where tenant = $3 and id = $1),
  added as (delete from fleet_event where tenant = $3 and aggregate = 'tenant/' || $1)
insert into kilocam.erased_tenant (tenant, cameras) values ($1, $2) on conflict do nothing;

-- name: stop_cameras
-- Ends recording at once, and removes what a rebuild would make the cameras of.
with history as (delete from fleet_event where tenant = $1)
delete from camera where tenant = $1;

-- name: undeleted_tenants
-- Tenants that were erased some seconds ago and still have rows.
select tenant from kilocam.erased_tenant
where not deleted and erased <= now() - make_interval(secs => $1) order by erased;

-- name: tenant_tables
-- All tables and partitions with rows of tenants, also those of later releases and of own schemas.
select format('%I.%I', n.nspname, c.relname) as name, c.relname = 'audit_log' as is_audit_log,
  exists (select from pg_attribute where attrelid = c.oid and attstorage = 'e'
            and atttypid = 'bytea'::regtype) as has_blobs
from pg_class c join pg_namespace n on n.oid = c.relnamespace
  join pg_policy p on p.polrelid = c.oid and p.polname = 'tenant_only'
where n.nspname ~ '^kilocam(_|$)' and c.relkind = 'r' and c.relname <> 'erased_tenant'
order by 1;

-- name: find_rows
-- The addresses of a tenant's rows in one table. The server keeps them beyond the transaction.
declare erased no scroll cursor with hold for
select ctid::text as address from {table} where tenant = $1;

-- name: delete_rows
-- Another tenant's row may have taken an address. `is true` keeps the planner from using the index
-- of tenants, with which each batch would read all rows of the tenant.
delete from {table} where ctid = any($2::text[]::tid[]) and (tenant = $1) is true;

-- name: wait_briefly
-- While the rewrite waits for a lock, such as that of a backup, live events and keys wait too.
set lock_timeout = '200ms';

-- name: rewrite_keys
-- A deleted row stays in the file of its table until the table is written again.
vacuum full kilocam.footage_key;

-- name: mark_deleted
-- The erasure of a tenant is complete.
update kilocam.erased_tenant set deleted = true where tenant = $1;
