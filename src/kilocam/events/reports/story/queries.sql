-- name: paths
-- The first and the last box of some events, and their first $6 rule hits. A parked car has thousands
-- of windows, so only the minute before each end is read; a window is shorter. Long visits to zones
-- have a negative ordinal in later events, and are no hits there.
select wanted.id::text as event,
  (select sights->0->2 from contribution c
    where tenant = $1 and camera = wanted.camera and event = wanted.id and sense in ('seen', 'sought')
      and c.start between wanted.start - interval '1 minute' and wanted.start
      and c.start between $7::timestamptz - interval '1 minute' and $8::timestamptz
    order by c.first limit 1) as first_box,
  (select sights->(-1)->2 from contribution c
    where tenant = $1 and camera = wanted.camera and event = wanted.id and sense in ('seen', 'sought')
      and c.start between wanted.ends - interval '1 minute' and wanted.ends
      and c.start between $7::timestamptz - interval '1 minute' and $8::timestamptz
    order by c.last desc limit 1) as last_box,
  hit.rule, hit.kind, hit.direction, hit.at as at_us
from unnest($2::text[]::uuid[], $3::text[], $4::timestamptz[], $5::timestamptz[]) wanted (id, camera, start, ends)
  left join lateral (
    select * from (
      select distinct on (rule, direction) rule, kind, direction, at from rule_hit
      where tenant = $1 and event = wanted.id and ordinal >= 0 and at >= $7
      order by rule, direction, at
    ) firsts order by kind = 'zone', at limit $6
  ) hit on true
order by hit.at, hit.rule;
