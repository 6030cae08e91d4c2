-- name: put_part
-- Store a part of a clip; an earlier attempt may have stored it already.
insert into clip_part (tenant, clip, number, data) values ($1, $2, $3, $4)
on conflict (tenant, clip, number) do update set data = excluded.data;

-- name: clip_size
-- Null unless the clip is complete: part 0 is stored last.
select sum(length(data))::bigint from clip_part where tenant = $1 and clip = $2
having min(number) = 0;

-- name: read_parts
-- Some parts of a clip, in order.
select data from clip_part where tenant = $1 and clip = $2 and number between $3 and $4
order by number;

-- name: drop_parts
-- Delete up to $3 parts of a clip. Part 0 goes first, so the rest no longer counts as a clip.
delete from clip_part where tenant = $1 and clip = $2 and number = any(array(
  select number from clip_part where tenant = $1 and clip = $2 order by number limit $3));

-- name: count_parts
-- The parts of all clips whose id begins with $2.
select count(*) from clip_part where tenant = $1 and starts_with(clip, $2);
