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

-- name: shard_of
-- The shard of a tenant; $2 if it was erased, and no row if it never existed.
select shard from kilocam.directory where tenant = $1
union all select $2 from kilocam.erased_tenant where tenant = $1;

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
-- Ends recording at once, and removes the history of the cameras.
with history as (delete from fleet_event where tenant = $1)
delete from camera where tenant = $1;

-- name: undeleted_tenants
-- Erased tenants that still have rows.
select tenant from kilocam.erased_tenant where not deleted order by erased;

-- name: close_fence
-- Locks out processes that still remember the tenant's shard.
insert into kilocam.fence (tenant, is_open) values ($1, false)
on conflict (tenant) do update set is_open = false;

-- name: wait_for_writers
-- Waits for the transactions that passed the fence before.
select pg_advisory_xact_lock(kilocam.fence_lock($1));

-- name: wait_briefly
-- While the rewrite waits for a lock, such as that of a backup, live events and keys wait too.
set lock_timeout = '200ms';

-- name: rewrite_keys
-- A deleted row stays in the file of its table until the table is written again.
vacuum full kilocam.footage_key;

-- name: mark_deleted
-- The erasure of a tenant is complete.
update kilocam.erased_tenant set deleted = true where tenant = $1;
