-- When a vehicle, cycle or bag was on its way, if it has also stood: [[start_us, end_us, arrived], …].
-- Null for all other events. Of these, a thing that is `still` has never moved.
alter table event add column moves jsonb;

-- The value of `moves`. `parts` are [still, first_us, last_us, sights] of the contributions that are
-- not still or are long. Only a site's copy of an event is long, and its boxes tell when it moved.
-- Moves less than a minute apart are one. Each keeps `arrived` of the `earlier` move that it continues.
create function list_moves(parts jsonb, start_us bigint, still boolean, earlier jsonb, arrived bigint)
returns jsonb language sql immutable parallel safe as $$
  with part as (
    select (each->>0)::bool as is_still, (each->>1)::bigint as first_us, (each->>2)::bigint as last_us,
      nullif(each->3, 'null') as sights
    from jsonb_array_elements(parts) each
  ), moving as (
    select case when last_us - first_us > 60000000 then last_us else first_us end as first_us, last_us
    from part where not is_still
    union all
    select case when number = 2 then before_us else at_us end, at_us from part, lateral (
      select number, at_us, lag(at_us) over by_time as before_us,
        greatest(abs(x - lag(x) over by_time) + abs(y - lag(y) over by_time),
          abs(x - first_value(x) over lately) + abs(y - first_value(y) over lately)) as distance
      from jsonb_array_elements(sights) with ordinality each (sight, number), lateral (
        select (sight->>0)::bigint as at_us, (sight->2->>0)::float8 as x, (sight->2->>1)::float8 as y) box
      window by_time as (order by at_us), lately as (by_time range 10000000 preceding)
    ) steps where distance > 0.1
  ), joined as (
    select lower(span) as first_us, upper(span) - 60000000 as last_us
    from unnest((select range_agg(int8range(first_us, last_us + 60000000)) from moving)) span
  )
  select case when still or count(*) > 1 or min(first_us) > start_us + 10000000 then
    jsonb_agg(jsonb_build_array(first_us, last_us, coalesce(
      (select max((known->>2)::bigint) from jsonb_array_elements(earlier) known
        where (known->>0)::bigint < last_us + 60000000 and (known->>1)::bigint > first_us - 60000000),
      arrived)) order by first_us) end
  from joined
$$;

-- Stored events get their moves. Row security would hide all of them from the owner, and their
-- counts do not change.
alter table event no force row level security, disable trigger count_updated_new,
  disable trigger count_updated_old;
alter table contribution no force row level security;
with found as materialized (
  select e.tenant, e.id, e.start, (
    select list_moves(
      jsonb_agg(jsonb_build_array(c.still, (extract(epoch from c.first) * 1000000)::bigint,
        (extract(epoch from c.last) * 1000000)::bigint,
        case when c.last - c.first > interval '10 s' then c.sights end)),
      (extract(epoch from e.start) * 1000000)::bigint, e.still, null, e.arrived)
    from contribution c
    where c.tenant = e.tenant and c.event = e.id and c.sense in ('seen', 'sought')
      and c.start between e.start - interval '1 minute' and e.ends
      and (not c.still or c.last - c.first > interval '10 s')
    having count(*) > 0) as moves
  from event e
  where (e.still or e.ends - e.start > interval '1 minute') and e.class in ('vehicle', 'car', 'truck',
    'bus', 'train', 'boat', 'bicycle', 'motorcycle', 'backpack', 'suitcase', 'handbag')
)
update event set moves = found.moves from found
where (event.tenant, event.id, event.start) = (found.tenant, found.id, found.start)
  and found.moves is not null;
alter table contribution force row level security;
alter table event force row level security, enable trigger count_updated_new,
  enable trigger count_updated_old;

-- Review finds a departure, however long ago its event began.
create index on event (tenant, ends) where moves is not null;
