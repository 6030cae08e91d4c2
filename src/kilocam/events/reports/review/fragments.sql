-- name: selected
-- The conditions of `Selection.parameters` for an event `e`.
e.tenant = $1 and e.start >= $2 and e.start < $3
  and ($4::text[] is null or case when cardinality($4) = 1 then e.class = $4[1] else e.class = any($4) end)
  and ($5::text[] is null or e.zones && $5) and e.class <> all($8::text[])
  -- Of states only the live changes (`is_state_change`): a newly taught box has no news of its past.
  and (e.state_box = '' or right(e.id::text, 1) = '1')
  -- In this form the planner takes it to pass nearly all rows, and so reads them in order of time.
  and width_bucket(e.arrived, array[$7::bigint, $6::bigint]) not in (0, 2)

-- name: covers
-- Whether a mark `m` is about an event `e`.
m.tenant = $1 and m.camera = e.camera and m.as_of > e.arrived
  and m.start <= e.start and m.ends > e.start and (m.event is null or m.event = e.id)
  and (m.classes is null or e.class = any(m.classes)) and (m.zones is null or e.zones && m.zones)

-- name: seen_by
-- Who first saw an event `e` since it was last marked as unseen; null: nobody.
(select actor from seen_mark m
  where {{covers}} and m.seen and m.at > coalesce(
    (select max(m.at) from seen_mark m where {{covers}} and not m.seen), '-infinity')
  order by m.as_of, m.at limit 1)

-- name: named
-- The events `e` with some ids ($2) that began since a time ($3), of some cameras ($4) or of all.
e.tenant = $1 and e.id = any($2::text[]::uuid[]) and e.start >= coalesce($3, '-infinity'::timestamptz)
  and ($4::text[] is null or e.camera = any($4))

-- name: in_ranges
-- The events `e` of some cameras ($9) between two times each. `offset` keeps one index scan a range.
unnest($9::text[], $10::timestamptz[], $11::timestamptz[]) with ordinality
    as asked (of_camera, since, until, number)
  cross join lateral (
    select e.*, {{seen_by}} as seen_by,
      case when e.ends - e.start > $12::bigint * interval '1 microsecond' then e.start
        else {{activity_end}} end as over
    from event e
    where {{selected}} and e.camera = of_camera and e.start >= since and e.start < until offset 0
  ) e
