-- name: hold_erasures
-- The erased times of some cameras between two moments; new erasures wait for this transaction.
select camera, start as start_us, ends as end_us from hold_erasures($1, $2, $3, $4) order by start;

-- name: mark_events
-- Some events get no further enrichments.
insert into erased_event (tenant, event) select $1, unnest($2::text[]::uuid[]) on conflict do nothing;

-- name: erasure_version
-- Changes when an erasure or a shift of the tenant begins, goes on or ends.
select concat_ws('/', (select count(*) from erasure where tenant = $1)
  + (select count(*) from moved_footage where tenant = $1), count(*), sum(progress))
from operation
where tenant = $1 and kind in ('erase_footage', 'shift_imported_footage') and state = 'running'
  and due is not null;
