-- Views of the event tables without what masks hide: see `masked_tables.py`, which also explains the
-- parameters with `@`. `masked_events.py` decides the same for an event in memory.

-- name: polygons
-- The masks of a row's camera. Before its rotation was changed, they cover each place where they have been.
(case when best < (@earlier_masks -> camera ->> 0)::timestamptz then @earlier_masks -> camera ->> 1
  else @masks ->> camera end)::polygon[]

-- name: turned_times
-- When a row's camera was turned away from its masks; null if it never was.
(select @turned_times::tstzmultirange[])[array_position(@turned_cameras, camera)]

-- name: numbers
-- A row's `box` as numbers. Behind `offset 0`, each is parsed once.
(box -> 0)::float8 as x, (box -> 1)::float8 as y, (box -> 2)::float8 as width, (box -> 3)::float8 as height

-- name: place
-- These, and the masks.
select {{numbers}}, {{polygons}} as polygons offset 0

-- name: is_near
-- A row's `box` reaches into the rectangle around its camera's masks. It takes a fraction of the time of
-- the exact tests, and spares most open objects these.
box(point((box -> 0)::float8, (box -> 1)::float8), point((box -> 0)::float8 + (box -> 2)::float8,
  (box -> 1)::float8 + (box -> 3)::float8)) && (select @bounds)[array_position(@cameras, camera)]

-- name: is_covered
-- The `box` of the moment `best` is wholly behind masks, as `is_covered` of `masked_events.py` says.
(coalesce(best <@ {{turned_times}}, false)
  or {{is_near}} and (select @grid_is_covered from (select @grid_lines, polygons from ({{place}}) place offset 0) grid))

-- name: touches
-- A mask touches a row's `box`.
({{is_near}} and exists (select from ({{place}}) place
  where polygon(box(point(x, y), point(x + width, y + height))) && any(polygons)))

-- name: is_masked
-- A mask touches an event's best picture, or a place where it was read.
(@masks ? camera and (coalesce(tstzrange(start, ends, '[]') && {{turned_times}}, false) or {{touches}}
  or read_boxes <> '' and exists (
    select from unnest(string_to_array(read_boxes, ' ')) word,
      lateral (select string_to_array(word, ',')::float8[] as n) each
    where polygon(box(point(n[1], n[2]), point(n[1] + n[3], n[2] + n[4])) / point(1000, 0))
      && any({{polygons}}))))

-- name: has_blurred_digits
-- An event may tell a plate that is blurred.
(camera = any(@blurred_plates) and (plate <> '' or text || tags ~ '[[:digit:]]'))

-- name: is_seen
-- An event comes from pictures, and so a mask can hide it. `core.ids` explains the marks of faults and
-- of events from outside.
(class <> all(@unseen_classes) and substr(id::text, 15, 9) not in ('8b1c-a5e9', '8b1c-a5ea'))

-- name: sight_columns
-- A `sight` of a contribution, with the names of an event's columns.
sight -> 2 as box, timestamptz 'epoch' + (sight -> 0)::bigint / 1000000 * interval '1 second'
  + (sight -> 0)::bigint % 1000000 * interval '1 microsecond' as best

-- name: sights
-- The positions of a contribution.
select sight, {{sight_columns}} from jsonb_array_elements(sights) sight

-- name: open_sights
-- The positions of the event `stored` that are not wholly behind masks. This is `is_covered` without
-- a subquery for each position, because counts run it for every hidden event.
from (select {{polygons}} as polygons, {{turned_times}} as turned offset 0) hiding, (
  select *, {{sight_columns}} from (
    select sight, @grid_lines from (
      select sight, {{numbers}} from (
        select sight, sight -> 2 as box from (
          select jsonb_array_elements(sights) as sight from kilocam.contribution
          where tenant = stored.tenant and event = stored.id
            and start between stored.start - interval '1 minute' and stored.ends
        ) listed
      ) boxes offset 0
    ) parsed offset 0
  ) grid
) each
where not @grid_is_covered and (turned is null or not best <@ turned)

-- name: best_open_sight
-- The one that takes the place of a hidden best picture.
{{open_sights}} order by {{touches}}, sight -> 1 desc, best limit 1

-- name: is_moved
-- The best picture of an event is hidden.
(@masks ? camera and {{is_seen}} and {{is_covered}})

-- name: is_shown
-- The event `stored` is not hidden. A text or a state is hidden as soon as a mask touches it. A camera's own
-- detection has no place, so any mask may hide its object. `hidden_by` is a shortcut: see `hidden_marks.py`.
case
  when hidden_by = any(@hashes) then false
  when not @masks ? camera or not {{is_seen}} then true
  when substr(id::text, 15, 9) = '8b1c-a5e8' and @masks ->> camera <> '{}' then false
  when class = 'text' or state_box <> '' then not ({{is_masked}} or class = 'text' and {{has_blurred_digits}})
  when not {{is_covered}} then true
  else exists (select {{open_sights}})
end

-- name: shown_colours
-- The colours of an event.
case when colours <> '' and {{is_masked}} then '' else colours end

-- name: shown_tags
-- The tags of an event.
case when tags <> '' and ({{has_blurred_digits}} or {{is_masked}}) then '' else tags end

-- name: shown_words
-- The search words of an event, without its caption.
concat_ws(' ', {{shown_colours}}, {{shown_tags}}, sound, state_box, state, class, camera,
  case class when 'package' then 'parcel' end, text)

-- name: event
-- Plates and faces stay, so that their indexes work: `mask_event` removes them. For it,
-- `read_boxes` gets the whole picture if the best picture is hidden.
select tenant, id, start, ends, camera, class, still, score, changed, text, zones, plate, plate_key, arrived,
  former_classes, sound, state_box, state, person_event, face, person_id, found_by, moves, hidden_by,
  case when {{is_moved}} then (select box {{best_open_sight}}) else box end as box,
  case when {{is_moved}} then (select best {{best_open_sight}}) else best end as best,
  case when {{is_moved}} then ltrim(read_boxes || ' 0,0,1000,1000') else read_boxes end as read_boxes,
  {{shown_colours}} as colours, {{shown_tags}} as tags,
  case when camera = any(@cameras) then '' else description end as description,
  case when camera = any(@cameras) and description <> '' then '' else described_by end as described_by,
  case when camera = any(@cameras) then {{shown_words}} else words end as words,
  case when camera = any(@cameras) and (description <> '' or tags <> '' or colours <> '' and {{is_masked}})
    then to_tsvector('english', {{shown_words}}) else document end as document
from kilocam.event stored where {{is_shown}}

-- name: contribution
-- Only the positions that are not wholly behind masks.
select tenant, camera, start, event, label, still, first, last, best, score, box, sense, text, quality,
  appearance, {{attributes}},
  case when not @masks ? camera or label = any(@unseen_classes) then sights
    else (select jsonb_agg(sight order by best) from ({{sights}}) each where not {{is_covered}})
  end as sights
from kilocam.contribution
where case when not @masks ? camera or label = any(@unseen_classes) then true
  else exists (select from ({{sights}}) each where not {{is_covered}}) end

-- name: hidden_near_hit
-- The hidden events that may belong to the rule's `hit`.
from kilocam.event stored
where tenant = hit.tenant and camera = hit.camera and not {{is_shown}}
  and start between hit.at - interval '1 day' and hit.at + interval '2 minutes'

-- name: crowd_rule
-- The definition of the rule of a `hit`.
(select definition from rule where tenant = hit.tenant and camera = hit.camera and name = hit.rule)

-- name: crowd_size
-- The size of a crowd without the hidden objects that were in its zone.
value - (select count(*) {{hidden_near_hit}}
  and start < hit.at + interval '1 minute' and ends >= hit.at and {{crowd_rule}} ->> 'zone' = any(zones))

-- name: rule_hit
-- Without the hits of hidden events, and the crowds that need them.
select tenant, camera, rule, at, event, ordinal, kind, version, label, direction, uncertainty,
  case when kind = 'crowd' and @masks ? camera then {{crowd_size}} else value end as value
from kilocam.rule_hit hit
where case
  when not @masks ? camera then true
  when kind = 'crowd' then {{crowd_size}} >= coalesce(({{crowd_rule}} ->> 'count')::int, 1)
  else not exists (select {{hidden_near_hit}} and id = hit.event)
end

-- name: event_count
-- The stored sums include hidden events, so cameras with masks are counted anew.
select tenant, day, camera, class, zones, of_camera, sums from kilocam.event_count where not @masks ? camera
union all
select days.tenant, days.day, anew.* from counted_day days, lateral (
  select camera, class, zones, of_camera, string_agg(int4send(quarter::int) || int4send(events::int), '')
  from (
    select camera, class, zones, {{is_of_camera}} as of_camera,
      floor(date_part('epoch', start) / 900) as quarter, count(*) as events
    from kilocam.event stored
    where tenant = days.tenant and camera = any(array(select jsonb_object_keys(@masks)))
      and start >= days.day and start < days.day + interval '24 hours' and {{is_activity}} and {{is_shown}}
    group by 1, 2, 3, 4, 5
  ) each group by camera, class, zones, of_camera
) anew

-- name: notification
-- Without those of events that a later mask hides.
select * from kilocam.notification notified
where case when not @masks ? camera or event !~ '^[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$' then true
  else not exists (
    select from kilocam.event stored
    where tenant = notified.tenant and id = notified.event::uuid and not {{is_shown}})
end

-- name: batch_start
-- The earliest start among the $5 newest events of a camera in a time.
select min(start) from (
  select start from kilocam.event where tenant = $1 and camera = $2 and start >= $3 and start < $4
  order by start desc limit $5) newest

-- name: mark_hidden
-- Gives the mark $5 to a camera's objects of a time that have no position outside the masks. It
-- skips those that are being written.
update kilocam.event set hidden_by = $5
where tenant = $1 and start >= $3 and start < $4 and id = any(array(
  select id from kilocam.event stored
  where tenant = $1 and camera = $2 and start >= $3 and start < $4
    and case when hidden_by = $5::bigint or class = 'text' or state_box <> '' or not {{is_moved}} then false
      else not exists (select {{open_sights}}) end
  for update skip locked))
