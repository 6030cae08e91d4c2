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

-- name: surroundings
-- The fields of `Surroundings` for some events ($2, $3) between $4 and $5; $6 are the classes of
-- vehicles. Each search reads a bounded number of rows, however busy the camera is.
with wanted as materialized (
  select id, camera, class, start, ends, colours, face <> '' or plate <> '' as is_identified,
    box(point((box->>0)::float8, (box->>1)::float8),
      point((box->>0)::float8 + (box->>2)::float8, (box->>1)::float8 + (box->>3)::float8)) as place
  from unnest($2::text[]::uuid[], $3::timestamptz[]) asked (of_id, of_start), lateral (
    select * from event
    where tenant = $1 and id = of_id and start = of_start and start between $4 and $5 limit 1) e
)
select id::text as event, is_identified, days.*, recent.*,
  exists (select from alert where tenant = $1 and event = wanted.id) or exists (
    select from notification where tenant = $1 and camera = wanted.camera and label = wanted.class
      and at between wanted.start - interval '15 minutes' and wanted.ends and last >= wanted.start
  ) as has_alert,
  exists (
    select from (
      select detected, label, start, box from correction
      where tenant = $1 and camera = wanted.camera and at > now() - interval '30 days'
      order by at desc limit 50
    ) c
    where label is null and detected = wanted.class and (
      (abs(date_part('epoch', c.start - wanted.start))::bigint + 7200) % 86400 <= 14400
      or place @> point((box->>0)::float8 + (box->>2)::float8 / 2, (box->>1)::float8 + (box->>3)::float8 / 2))
  ) as is_like_dismissed
from wanted cross join lateral (
  select coalesce(sum(alike) filter (where back > 0), 0)::int as usual_count,
    count(*) filter (where alike > 0 and wanted.class = 'person') as other_days,
    count(*) filter (where back > 0 and events < 50 and exists (
      select from window_count where tenant = $1 and camera = wanted.camera and windows > 0
        and hour = date_trunc('hour', moment, 'UTC') and outcome in ('looked', 'quiet')
        and hour between $4::timestamptz - interval '8 days' and $5)) as watched_days
  from generate_series(case wanted.class when 'person' then -7 else 1 end, 7) back,
    lateral (select wanted.start - back * interval '24 hours' as moment) day, lateral (
      select count(*) as events, count(*) filter (where class = wanted.class) as alike from (
        select class from event
        where tenant = $1 and camera = wanted.camera
          and start between moment - interval '2 hours' and moment + interval '2 hours'
          and start between $4::timestamptz - interval '8 days' and $5::timestamptz + interval '8 days'
        limit 50) near) counted
  where back <> 0 and moment < now()
) days cross join lateral (
  select coalesce(bool_or(class = any($6::text[]) and still and ends > wanted.start - interval '5 minutes'
      and place && box(point(x, y), point(x + width, y + height))), false) as is_beside_vehicle,
    case when 2 * count(*) filter (where is_alike) > count(*) filter (where is_earlier)
      then count(distinct date_bin('5 minutes', start, wanted.start)) filter (where is_alike)
      else 0 end as earlier_visits
  from (
    select class, still, start, ends, colours, (box->>0)::float8 as x, (box->>1)::float8 as y,
      (box->>2)::float8 as width, (box->>3)::float8 as height
    from event
    where wanted.class = 'person' and tenant = $1 and camera = wanted.camera and start <= wanted.ends
      and start between $4::timestamptz - interval '8 days' and $5
    order by start desc limit 50
  ) e, lateral (
    select class = 'person' and start > wanted.start - interval '2 hours'
      and ends < wanted.start - interval '2 minutes' as is_earlier
  ) timed, lateral (select is_earlier and colours <> '' and colours = wanted.colours as is_alike) compared
) recent;
