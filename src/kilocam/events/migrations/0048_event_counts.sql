-- Sums of the events of busy past days. Control adds the days: see `store/event_counts.py`.

-- The days whose sums the triggers keep. Until `is_whole`, the sums of some cameras are missing.
create table counted_day (
  tenant text not null,
  day timestamptz not null,
  is_whole boolean not null default false,
  primary key (tenant, day)
);
select kilocam.secure('counted_day');
grant select on counted_day to kilocam_app;

create table event_count (
  tenant text not null,
  day timestamptz not null,
  camera text not null,
  class text not null,
  zones text[] not null,
  -- People that the camera itself has found.
  of_camera boolean not null,
  -- Pairs of `int4send`: a quarter of an hour, counted from 1970, and the events that began in it.
  -- A month has millions of pairs, which would take seconds to read as arrays.
  sums bytea,
  primary key (tenant, day, camera, class, zones, of_camera)
);
create index on event_count (day);
select kilocam.secure('event_count');
grant select, insert, update, delete on event_count to kilocam_app;

-- Writers of a day's events share this lock. Control takes it alone while it changes the day's sums.
create function count_lock(tenant text, day timestamptz) returns bigint
language sql stable parallel safe
return hashtextextended('count/' || tenant || '/' || extract(epoch from day)::bigint, 0);

create function unpack_sums(sums bytea) returns table (quarter integer, events integer)
language sql immutable parallel safe as $$
  select ('x' || encode(substr(sums, at, 4), 'hex'))::bit(32)::int,
    ('x' || encode(substr(sums, at + 4, 4), 'hex'))::bit(32)::int
  from generate_series(1, length(sums), 8) at
$$;

-- Adds the rows `changed` to the sums, times the argument. Of an update, those that are also in
-- `other` are left out. The conditions are `is_of_camera` and `is_activity` of `columns.sql`.
create function count_changed_events() returns trigger language plpgsql as $$
declare
  columns constant text := 'tenant, id, start, camera, class, zones, state_box';
  emptied tid[];
begin
  perform pg_advisory_xact_lock_shared(count_lock(tenant, day))
  from (select distinct tenant, date_trunc('day', start, 'UTC') as day from changed) days;
  if not found or not exists (
    select from changed, lateral (
      select from counted_day
      where tenant = changed.tenant and day = date_trunc('day', changed.start, 'UTC') offset 0) days
  ) then
    return null;
  end if;
  execute format($sql$
    with written as (
      insert into event_count as old_count
      select tenant, day, camera, class, zones, of_camera,
        string_agg(int4send(quarter::int) || int4send(events::int), '')
      from (
        select tenant, day, camera, class, zones,
          class = 'person' and substr(id::text, 15, 9) = '8b1c-a5e8' as of_camera,
          floor(date_part('epoch', start) / 900) as quarter, count(*) * $1 as events
        from (select %s from changed %s) each join counted_day using (tenant)
        where day = date_trunc('day', start, 'UTC')
          and (state_box = '' or right(id::text, 1) in ('1', '3'))
        group by 1, 2, 3, 4, 5, 6, 7
      ) each group by 1, 2, 3, 4, 5, 6 order by 1, 2, 3, 4, 5, 6
      on conflict (tenant, day, camera, class, zones, of_camera) do update set sums = (
        select string_agg(int4send(quarter) || int4send(events::int), '') from (
          select quarter, sum(events) as events from unpack_sums(old_count.sums || excluded.sums)
          group by quarter having sum(events) <> 0) each)
      returning ctid as address, sums
    )
    select array_agg(address) from written where sums is null
  $sql$, columns, case when tg_op = 'UPDATE' then format('except select %s from other', columns) end)
  into emptied using tg_argv[0]::integer;
  if emptied is not null then
    delete from event_count where ctid = any(emptied);
  end if;
  return null;
end $$;

create trigger count_inserted after insert on event referencing new table as changed
  for each statement execute function count_changed_events('1');
create trigger count_deleted after delete on event referencing old table as changed
  for each statement execute function count_changed_events('-1');
create trigger count_updated_new after update on event referencing new table as changed old table as other
  for each statement execute function count_changed_events('1');
create trigger count_updated_old after update on event referencing old table as changed new table as other
  for each statement execute function count_changed_events('-1');
