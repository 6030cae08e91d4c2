-- name: plain_activity
-- The events `e` that are one activity `a`, with the start of a condition. Parked things are none.
-- Without statistics, the planner would take `moves is null` to pass hardly any row.
event e cross join lateral (select e.start as began, e.ends as ended, e.arrived as came) a
where num_nulls(e.moves) <> 0 and not {{is_parked_thing}}

-- name: move_activity
-- The same for the things that have also stood: each move is an activity `a`.
event e cross join lateral (
  select timestamptz 'epoch' + (move->>0)::bigint * interval '1 microsecond' as began,
    timestamptz 'epoch' + (move->>1)::bigint * interval '1 microsecond' as ended, (move->>2)::bigint as came
  from jsonb_array_elements(e.moves) move) a
where e.moves is not null and e.start < $3 and e.ends >= $2

-- name: last_activity
-- The events `e`, each with its last activity `a`.
event e cross join lateral (
  select coalesce(timestamptz 'epoch' + (e.moves->(-1)->>0)::bigint * interval '1 microsecond', e.start) as began,
    coalesce((e.moves->(-1)->>2)::bigint, e.arrived) as came) a

-- name: selected
-- The conditions of `Selection.parameters` for an activity `a` of an event `e`.
e.tenant = $1 and a.began >= $2 and a.began < $3
  and ($4::text[] is null or case when cardinality($4) = 1 then e.class = $4[1] else e.class = any($4) end)
  and ($5::text[] is null or e.zones && $5) and e.class <> all($8::text[])
  -- Of states only the live changes (`is_state_change`): a newly taught box has no news of its past.
  and (e.state_box = '' or right(e.id::text, 1) = '1')
  -- In this form the planner takes it to pass nearly all rows, and so reads them in order of time.
  and width_bucket(a.came, array[$7::bigint, $6::bigint]) not in (0, 2)

-- name: covers
-- Whether a mark `m` is about an activity `a` of an event `e`.
m.tenant = $1 and m.camera = e.camera and m.as_of > a.came
  and m.start <= a.began and m.ends > a.began and (m.event is null or m.event = e.id)
  and (m.classes is null or e.class = any(m.classes)) and (m.zones is null or e.zones && m.zones)

-- name: seen_by
-- Who first saw an activity `a` of an event `e` since it was last marked as unseen; null: nobody.
(select actor from seen_mark m
  where {{covers}} and m.seen and m.at > coalesce(
    (select max(m.at) from seen_mark m where {{covers}} and not m.seen), '-infinity')
  order by m.as_of, m.at limit 1)

-- name: named
-- The events `e` with some ids ($2) that began since a time ($3), of some cameras ($4) or of all.
e.tenant = $1 and e.id = any($2::text[]::uuid[]) and e.start >= coalesce($3, '-infinity'::timestamptz)
  and ($4::text[] is null or e.camera = any($4))

-- name: with_activity
-- An event `e` with its activity `a`, of which a long one counts only at its start.
e.*, a.began, a.ended, {{seen_by}} as seen_by,
  case when a.ended - a.began > $12::bigint * interval '1 microsecond' or e.state_box <> '' then a.began
    else a.ended end as over

-- name: asked_ranges
-- Some cameras ($9) between two times each.
unnest($9::text[], $10::timestamptz[], $11::timestamptz[]) with ordinality
  as asked (of_camera, since, until, number)

-- name: in_ranges
-- The activities in `asked_ranges`. `offset` keeps one index scan a range, and one for all moves.
(
  select number, e.*, false as is_again from {{asked_ranges}} cross join lateral (
    select {{with_activity}} from {{plain_activity}}
      and {{selected}} and e.camera = of_camera and e.start >= since and e.start < until offset 0
  ) e
  union all
  select number, e.*, row_number() over (partition by number, id order by began) > 1
  from {{asked_ranges}} join (
    select {{with_activity}} from {{move_activity}} and {{selected}} and e.camera = any($9)
      and e.ends >= (select min(since) from {{asked_ranges}})
      and exists (select from {{asked_ranges}}
        where of_camera = e.camera and since <= a.began and until > a.began) offset 0
  ) e on camera = of_camera and began >= since and began < until
) e

-- name: before_position
-- A selected activity of some cameras ($9) lies before a position ($10, $11), and changed since $14.
{{selected}} and e.changed >= $14
  and case when cardinality($9::text[]) = 1 then camera = $9[1] else camera = any($9) end
  and began <= $10 and (began <> $10 or camera collate "C" < $11)
