-- name: with_move
-- It also gives the first four parameters their types. Seconds are multiplied apart, as the product
-- is a float.
with move as (
  select $1::text as move_tenant, $2::text as source, $3::text as target,
    $4::bigint / 1000000 * interval '1 second' + $4 % 1000000 * interval '1 microsecond' as by)

-- name: of_events
-- The rows of some events.
tenant = $1 and event = any($5::text[]::uuid[])

-- name: since
-- The time before which they have no row.
coalesce($6, '-infinity'::timestamptz)

-- name: in_time
-- The rows of the camera that begin in a time.
tenant = $1 and camera = $2 and start >= $5 and start < $6

-- name: new_event
-- The new camera and event of a row `was`.
'camera', target, 'event', $7::jsonb -> (was).event::text

-- name: moved_contribution
-- What changes in a contribution `was`.
jsonb_build_object('camera', target, 'event', $7::jsonb -> (was).event::text,
  'start', (was).start + by, 'first', (was).first + by, 'last', (was).last + by,
  'best', (was).best + by, 'person_event', coalesce($7::jsonb ->> (was).person_event, ''),
  'sights', (select jsonb_agg(jsonb_set(sight, '{0}', to_jsonb((sight->>0)::bigint + $4)) order by place)
    from jsonb_array_elements((was).sights) with ordinality each (sight, place)))
