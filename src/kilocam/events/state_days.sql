-- name: cut_states
-- States that last beyond $1 now begin then, except those of imports and of the tenants $2. Their
-- ids lose the mark of a change: see `is_state_change`.
with cut as (
  select tenant, id, overlay(id::text placing (right(id::text, 1)::int & 2)::text from 36)::uuid as new
  from event
  where class = 'state' and state_box <> '' and tenant <> all($2::text[])
    and start >= $1::timestamptz - interval '2 days' and start < $1 and ends > $1
    and right(id::text, 1) in ('0', '1', '2', '3') and imported_at(tenant, camera, start) is null
), events as (
  update event e set id = new, start = $1, best = greatest(best, $1) from cut
  where e.tenant = cut.tenant and e.id = cut.id and start >= $1::timestamptz - interval '2 days'
)
update contribution c set event = new, still = true,
  start = greatest(start, $1), first = greatest(first, $1), best = greatest(best, $1),
  sights = jsonb_set(sights, '{0,0}', to_jsonb((extract(epoch from greatest(first, $1)) * 1e6)::bigint))
from cut
where c.tenant = cut.tenant and event = cut.id and start >= $1::timestamptz - interval '2 days'
  and last > $1;
