-- Fragments for the queries of this package: see `columns.py`.

-- name: event_columns
-- What `event_from_row` reads.
{{event_content}}, still, zones, changed, moves

-- name: event_content
-- What is compared to find out whether an event has changed.
id::text as id, start as start_us, ends as end_us, camera, class as label, score, box,
  best as best_us, {{attributes}}, text, description, described_by

-- name: event_class
-- The class from a group of contributions, as `final_label` chooses it.
(array_agg(label order by label = 'unknown', label in ('vehicle', 'animal'), start desc))[1]

-- name: is_long_contribution
-- A contribution is a site's copy of a whole event: no window is that long.
last - first > interval '10 s'

-- name: move_part
-- A contribution as the function `list_moves` takes it.
jsonb_build_array(still, (extract(epoch from first) * 1000000)::bigint,
  (extract(epoch from last) * 1000000)::bigint, case when {{is_long_contribution}} then sights end)

-- name: is_parked_thing
-- As `is_parked_thing` in `moves.py`. The marks in the id are those of cameras and other systems.
(still and class in ({{thing_classes}}) and substr(id::text, 15, 9) not in ('8b1c-a5e8', '8b1c-a5ea'))

-- name: label_synonym
-- A second search word for the class of a contribution, or null.
case label when 'package' then 'parcel' end

-- name: insert_contributions
-- Adds contributions of one kind ($2) from many windows of a tenant.
insert into contribution (tenant, camera, start, sense, event, label, still, first, last, best, score,
  box, sights, text, quality, appearance, {{attributes}})
select $1, camera, start, $2, event, label, still, first, last, best, score, box, sights, text,
  quality, appearance, {{attributes}}
from rows from (unnest($3::text[], $4::timestamptz[], $5::text[]::uuid[], $6::text[], $7::bool[],
  $8::timestamptz[], $9::timestamptz[], $10::timestamptz[], $11::float8[]),
  jsonb_array_elements($12::jsonb), jsonb_array_elements($13::jsonb),
  unnest($14::text[], $15::float4[], $16::bytea[], {{attribute_arrays}}))
  each (camera, start, event, label, still, first, last, best, score, box, sights, text, quality,
    appearance, {{attributes}})

-- name: attributes
-- The column of an attribute, in `event` and in `contribution`.
@name

-- name: attribute_arrays
-- Its values in `insert_contributions`.
$@parameter::text[]

-- name: attribute_words
-- Its part of the search words.
nullif(@name, '')

-- name: newest_attributes
-- Its value from a group of contributions.
coalesce((array_agg(@name order by start desc) filter (where @name <> ''))[1], '')

-- name: newest_attribute_words
-- Its part of the search words, from a group of contributions.
(array_agg(@name order by start desc) filter (where @name <> ''))[1]

-- name: recent_windows
-- The windows of a partition's cameras ($2) that began in [$3, $4) and were analysed since $5.
select camera, start, ends, looked, changed from window_state
where tenant = $1 and start >= $3 and start < $4 and outcome = 'looked' and looked >= $5
  and camera = any(array(
    select distinct camera from window_count where tenant = $1 and partition = $2
      and hour >= date_trunc('hour', $3::timestamptz, 'UTC')))

-- name: on_page
-- An event passes the filters of a list, and is older than the last one ($7, $8) of the page before.
tenant = $1 and ($2::text[] is null or camera = any($2))
  and ($3::text[] is null or class = any($3))
  and ($4::timestamptz is null or ends >= $4) and ($5::timestamptz is null or start < $5)
  and ($6::text is null or document @@ websearch_to_tsquery('english', $6))
  and ($7::timestamptz is null or (start, id) < ($7, $8::text::uuid))
  and ($9::text[] is null or (zones <> '{}' and zones && $9))

-- name: has_attributes
-- An event fits an `AttributeFilter` ($12). A stored sound may have its name only in `text`.
($12::jsonb is null or (
  coalesce($12 -> 'sound' ? case when class = 'sound' and sound = '' then text else sound end, true)
  and coalesce($12 -> 'state_box' ? lower(state_box), true)
  and coalesce($12 -> 'state' ? lower(state), true)
  and coalesce($12 -> 'face' ? face, true) and coalesce($12 -> 'person_id' ? lower(person_id), true)))

-- name: in_order_match
-- An event passes the filters of `in_order`, and contains its words and phrases.
tenant = $1 and ($2::text[] is null or camera = any($2))
  and ($3::text[] is null or class = any($3)) and ($13::text[] is null or zones && $13)
  and ends >= $4::timestamptz and start < $5::timestamptz
  and ($7::text is null or document @@ websearch_to_tsquery('english', $7))
  and ($8::text is null or numnode(websearch_to_tsquery('english', $8)) = 0
    or document @@ websearch_to_tsquery('english', $8))
  and text ~* all($9::text[])

-- name: is_candidate
-- An event has the cameras, classes and times of a search, and began since $6.
-- An index has events in order of time only for `=`, not for `= any`, even of a single value.
tenant = $1
  and ($2::text[] is null or case when cardinality($2) = 1 then camera = $2[1] else camera = any($2) end)
  and ($3::text[] is null or case when cardinality($3) = 1 then class = $3[1] else class = any($3) end)
  and ($4::timestamptz is null or ends >= $4) and ($5::timestamptz is null or start < $5)
  and ($6::timestamptz is null or start >= $6)

-- name: camera_is_gone
-- The camera of a row `stored` was removed, and has no imported footage left; control only.
tenant not in (select fenced_tenants())
  and not exists (select from camera c where c.tenant = stored.tenant and c.id = stored.camera)
  and not exists (select from imported_range r where r.tenant = stored.tenant and r.camera = stored.camera)

-- name: is_activity
-- Not a state whose observation only began; `is_state_change` explains the last digit of its id.
(state_box = '' or right(id::text, 1) in ('1', '3'))

-- name: is_of_camera
-- A person that the camera itself has found; `core.ids` explains the mark in the id.
(class = 'person' and substr(id::text, 15, 9) = '8b1c-a5e8')

-- name: is_counted
-- Of the tenant $1 and not of the classes $2; $3 to $5 restrict cameras, classes and zones.
tenant = $1 and class <> all($2::text[]) and ($3::text[] is null or camera = any($3))
  and ($4::text[] is null or class = any($4)) and ($5::text[] is null or zones && $5)

-- name: activity_end
-- Of a state only the change is activity, not the hours that it lasts.
case when state_box = '' then ends else start end
