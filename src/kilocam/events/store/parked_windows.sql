-- name: park
-- Keeps skipped windows of a tenant.
insert into parked_windows (tenant, member, windows) values ('_system', $1, $2);

-- name: next_parked
-- The first batch after a tenant and an id.
select member, id, windows from parked_windows
where tenant = '_system' and (member, id) > ($1, $2) order by member, id limit 1;

-- name: drop_parked
-- Deletes a batch that has reached its shard.
delete from parked_windows where tenant = '_system' and member = $1 and id = $2;
