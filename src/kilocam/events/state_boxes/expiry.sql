-- name: delete_abandoned
-- Deletes the boxes of cameras that were removed before $1, except those of the tenants $2.
with gone as (
  delete from state_box b
  where tenant <> all($2::text[]) and (
    select kind = 'camera_removed' and at < $1 from fleet_event
    where tenant = b.tenant and aggregate = 'camera/' || b.camera order by version desc limit 1)
  returning tenant, id
), examples as (
  delete from state_example where (tenant, box) in (select tenant, id from gone)
)
delete from state_doubt where (tenant, box) in (select tenant, id from gone);
