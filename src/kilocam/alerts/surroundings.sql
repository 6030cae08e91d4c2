-- name: hits_of_events
-- The hits of some rules ($2) since $3 that belong to some events. Besides its own, an event has the
-- crowds of its time, and a hit between an earlier event of the object and itself: that event changes
-- no more. A negative ordinal is no hit.
select e.id::text as event, h.event::text as owner, h.rule, h.kind, h.direction, h.ordinal, h.at as at_us
from unnest($4::text[]::uuid[], $5::text[], $6::text[], $7::timestamptz[], $8::timestamptz[])
  e (id, camera, label, start, ends), lateral (
  select * from rule_hit h
  where tenant = $1 and camera = e.camera and rule = any($2::text[]) and ordinal >= 0
    and at between greatest($3, e.start - interval '65 s') and e.ends + interval '65 s'
    and (event = e.id or kind = 'crowd' and at between e.start and e.ends
      or at <= e.start and label = e.label and exists (
        select from event where tenant = $1 and id = h.event and start < e.start and ends < h.at))
  order by at
) h;

-- name: events_between
-- The events that overlap some times, each of one camera. Those longer than a day have their own index.
select found.* from (
  select name, min(first) as first, max(last) as last, range_agg(tstzrange(first, last, '[]')) as times
  from unnest($2::text[], $3::timestamptz[], $4::timestamptz[]) each (name, first, last) group by name
) wanted, lateral (
  select {{event_columns}} from event
  where tenant = $1 and camera = wanted.name and ends >= wanted.first
    and start between wanted.first - interval '24 hours' and wanted.last
    and tstzrange(start, ends, '[]') && wanted.times
  union all
  select {{event_columns}} from event
  where tenant = $1 and camera = wanted.name and ends >= wanted.first
    and start < wanted.first - interval '24 hours' and ends - start > interval '24 hours'
) found;
