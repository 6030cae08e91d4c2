-- Windows of closed days, packed: one row for those of a camera and hour that differ only in their
-- numbers (`store/window_folding.py`). Erasure goes through the tables by name, so this one comes
-- after all days of window_state and also loses the rows that are folded meanwhile.
create table window_state_folded (
  tenant text not null,
  camera text not null,
  hour timestamptz not null,
  -- Numbers the rows of an hour.
  part int not null,
  version text not null,
  outcome text not null,
  partition smallint not null,
  has_change boolean not null,
  stage_names text[],
  windows int not null,
  -- Start of the newest of them.
  last timestamptz not null,
  -- By `pack_numbers`, in the order of time: microseconds since `hour`, and from start to end.
  starts varbit not null,
  lengths varbit not null,
  -- Three for each stage: seen, passed, cost.
  stage_numbers varbit[] not null,
  -- Starts of windows that were written again. They are in window_state, and do not count here.
  unfolded timestamptz[] not null default '{}',
  primary key (tenant, camera, hour, part)
) partition by range (hour);
select kilocam.secure('window_state_folded');
grant select, update (unfolded) on window_state_folded to kilocam_app;

-- Days that have windows already.
select kilocam.make_partition('window_state_folded'::regclass,
  to_date(right(c.relname, 8), 'YYYYMMDD'))
from pg_inherits i join pg_class c on c.oid = i.inhrelid
where i.inhparent = 'window_state'::regclass and c.relname ~ '_[0-9]{8}$';

-- Frame-of-reference encoding: the smallest number in 64 bits, a width in 7 bits, then each
-- number's distance from the smallest in that width.
create function pack_numbers(numbers bigint[]) returns varbit
language plpgsql immutable strict parallel safe as $$
declare
  smallest bigint;
  width int;
begin
  select min(number), length(ltrim((max(number) - min(number))::bit(64)::text, '0'))
    into smallest, width from unnest(numbers) number;
  return smallest::bit(64) || width::bit(7) || array_to_string(array(
    select substring((number - smallest)::bit(64) from 65 - width) from unnest(numbers) number
  ), '')::varbit;
end $$;

-- How many numbers of a sorted packed list are below a bound, by bisection.
create function count_below(packed varbit, length int, bound bigint) returns int
language plpgsql immutable strict parallel safe as $$
declare
  list constant varbit := packed || B''; -- read from TOAST once
  smallest constant bigint := substring(list from 1 for 64)::bigint;
  width constant int := substring(list from 65 for 7)::int;
  low int := 0;
  high int := length;
  middle int;
begin
  while low < high loop
    middle := (low + high) / 2;
    if smallest + substring(list from 72 + middle * width for width)::bigint < bound then
      low := middle + 1;
    else
      high := middle;
    end if;
  end loop;
  return low;
end $$;

-- The numbers of some packed lists from one place (counted from 0) and before another, one list
-- after the other.
create function unpack_numbers(lists varbit[], low int, high int) returns bigint[]
language plpgsql immutable strict parallel safe as $$
declare
  numbers bigint[] := '{}';
  list varbit;
  smallest bigint;
  width int;
begin
  foreach list in array lists loop
    smallest := substring(list from 1 for 64)::bigint;
    width := substring(list from 65 for 7)::int;
    numbers := numbers || array(
      select smallest + substring(list from 72 + generate_series(low, high - 1) * width
        for width)::bigint);
  end loop;
  return numbers;
end $$;

-- The folded windows of a camera that begin from $3 and before $4. This function and the next run
-- with the caller's rights and are inlined, so only the columns that a query uses are unpacked.
-- `offset 0` has them unpacked once for each row, not for each window.
create function folded_windows(text, text, timestamptz, timestamptz) returns table (
  start timestamptz, version text, ends timestamptz, outcome text, partition smallint,
  has_change boolean, stages jsonb)
language sql stable parallel safe as $$
  select each.start, version, each.start + lengths[each.place] * interval '1 microsecond', outcome,
    partition, has_change,
    case when stage_names is not null then (
      select coalesce(jsonb_object_agg(name, jsonb_build_array(
        numbers[(3 * stage - 3) * windows + each.place],
        numbers[(3 * stage - 2) * windows + each.place],
        numbers[(3 * stage - 1) * windows + each.place])), '{}')
      from unnest(stage_names) with ordinality names (name, stage)) end
  from (
    select hour, version, outcome, partition, has_change, stage_names, unfolded,
      high - low as windows, unpack_numbers(array[starts], low, high) as starts,
      unpack_numbers(array[lengths], low, high) as lengths,
      unpack_numbers(stage_numbers, low, high) as numbers
    from window_state_folded,
      count_below(starts, windows,
        (date_part('epoch', greatest($3, hour) - hour) * 1e6)::bigint) low,
      count_below(starts, windows,
        (date_part('epoch', least($4, hour + interval '1 hour') - hour) * 1e6)::bigint) high
    where tenant = $1 and camera = $2 and hour >= date_trunc('hour', $3, 'UTC') and hour < $4
      and last >= $3
    offset 0
  ) fold, lateral (
    select hour + start_us * interval '1 microsecond' as start, place
    from unnest(starts) with ordinality packed (start_us, place)
  ) each
  where each.start <> all(unfolded)
$$;

-- The same of all windows, folded or not.
create function camera_windows(text, text, timestamptz, timestamptz) returns table (
  start timestamptz, version text, ends timestamptz, outcome text, partition smallint,
  has_change boolean, stages jsonb)
language sql stable parallel safe as $$
  select start, version, ends, outcome, partition, changed is not null, stages from window_state
  where tenant = $1 and camera = $2 and start >= $3 and start < $4
  union all
  select * from folded_windows($1, $2, $3, $4)
$$;
