-- In all queries, $1 to $4 are the tenant, the camera, the start and the end of an erasure.

-- name: hold_writers
-- Waits for the transactions that have called `hold_erasures`, and keeps new ones waiting.
select pg_advisory_xact_lock(hashtextextended('erasures of ' || $1, 0));

-- name: holding_cases
-- The cases that hold some of the time, and those that are being made of it.
select id, data->>'name' as name from document
where tenant = $1 and kind = 'case' and (
  exists (select from jsonb_array_elements(data->'clips') clip where clip->>'camera' = $2
    and (clip->'end_us')::bigint > $3 and (clip->'start_us')::bigint < $4)
  or exists (select from jsonb_array_elements(data->'events') event where event->>'camera' = $2
    and (event->'at_us')::bigint >= $3 and (event->'at_us')::bigint < $4))
union
select input->'case'->>'id', title from operation
where tenant = $1 and kind = 'keep_footage' and state in ('queued', 'running') and $2 = any(cameras)
  and (input->'end_us')::bigint > $3 and (input->'start_us')::bigint < $4
order by name, id;

-- name: was_erased_since
-- Whether an erasure of some cameras ($2) had not ended at the moment $5.
select exists (
  select from hold_erasures($1, $2, $3, $4) e join operation o on o.tenant = $1 and o.id::text = e.id
  where o.state = 'running' or o.updated >= $5);

-- name: end_exports
-- Orders the undo of the exports that show the time, and of those whose case has been deleted.
update operation o set result = '{}', updated = now(),
  ending = case when state in ('queued', 'running') then coalesce(ending, 'cancelled') end,
  due = case when worker is null then now() else due end
where tenant = $1 and kind = 'export' and due is not null and ($2 = any(cameras) or cameras = '{}')
  and case when input->'given' ? 'start'
    then (input->'given'->'end')::bigint >= $3 and (input->'given'->'start')::bigint < $4
    else not exists (
      select from document where tenant = $1 and kind = 'case' and id = o.input->'given'->>'id') end
returning checkpoint->>'file' as file;

-- name: face_photos
-- The photos of known people that were taken from events of the time.
select person.id as person, photo.id as photo
from document photo join document person
  on person.tenant = $1 and person.kind = $5 and person.data->'photos' ? photo.id
where photo.tenant = $1 and photo.kind = $6 and photo.data->'origin'->>'camera' = $2
  and (photo.data->'origin'->'end_us')::bigint >= $3 and (photo.data->'origin'->'start_us')::bigint < $4;

-- name: outbox
-- Deletes up to $4 waiting changes; this query has no tenant.
select erase_waiting_changes($1, $2, $3, $4);
