-- name: lock_orders
-- One order for a move or an erasure at a time.
select pg_advisory_xact_lock(hashtextextended('tenant orders', 0));

-- name: open_moves
-- Moves that have not ended.
select title as tenant, id::text, input->'move'->>'target' as target from operation
where tenant = $1 and kind = 'move_tenant' and state in ('queued', 'running') order by title;

-- name: place
-- Where a move of a tenant begins.
select shard as source, epoch from directory where tenant = $1;

-- name: attempt
-- The newest attempt at an operation.
select attempt from operation where tenant = $1 and id = $2::text::uuid;
