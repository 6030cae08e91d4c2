-- Rows of footage that was imported at $5 or later stay.

-- name: delete_events
-- Deletes the events of some cameras that began in [$3, $4) and ended before $5: those of the class
-- $6, or all.
with gone as (
  delete from event using unnest($1::text[], $2::text[]) each (tenant, camera)
  where event.tenant = each.tenant and event.camera = each.camera and (class = $6 or $6 = '')
    and start >= $3 and start < $4
    and coalesce(imported_at(each.tenant, each.camera, start) < $5, true) and ends < $5
  returning event.tenant, event.id
)
delete from contribution using gone
where contribution.tenant = gone.tenant and event = gone.id
  and start >= $3::timestamptz - interval '1 hour' and start <= $5;

-- name: delete_repeats
-- Deletes some cameras' contributions of [$3, $4) that only confirm a parked thing or a sign, which
-- may last for weeks. The first and the last one stay, so the event keeps its time.
delete from contribution part using unnest($1::text[], $2::text[]) each (tenant, camera)
where part.tenant = each.tenant and part.camera = each.camera and start >= $3 and start < $4
    and coalesce(imported_at(each.tenant, each.camera, start) < $5, true) and last < $5
    and (sense = 'seen' and still or sense = 'read')
    and exists (select from event where event.tenant = part.tenant and id = part.event
      and event.start < part.first and ends > part.last);

-- name: delete_captions
-- Takes the captions from the events of some cameras that began in [$3, $4). This is no news, so
-- their place in the order of changes stays.
update event set description = '', described_by = '',
  words = concat_ws(' ', {{attribute_words}}, class, event.camera, nullif(text, ''))
from unnest($1::text[], $2::text[]) each (tenant, camera)
where event.tenant = each.tenant and event.camera = each.camera and start >= $3 and start < $4
    and coalesce(imported_at(each.tenant, each.camera, start) < $5, true)
  and description <> '';

-- name: delete_plates
-- Takes the plates from the events of some cameras that began in [$3, $4), and from their
-- contributions.
with cleared as (
  update event set plate = '' from unnest($1::text[], $2::text[]) each (tenant, camera)
  where event.tenant = each.tenant and event.camera = each.camera and start >= $3 and start < $4
    and coalesce(imported_at(each.tenant, each.camera, start) < $5, true)
    and plate_key <> ''
  returning event.tenant, event.id
)
update contribution set plate = '' from cleared
where contribution.tenant = cleared.tenant and event = cleared.id
  and start >= $3::timestamptz - interval '1 hour';

-- name: delete_faces
-- The same for what is known of faces.
with cleared as (
  update event set face = '', person_id = '' from unnest($1::text[], $2::text[]) each (tenant, camera)
  where event.tenant = each.tenant and event.camera = each.camera and start >= $3 and start < $4
    and coalesce(imported_at(each.tenant, each.camera, start) < $5, true)
    and face <> ''
  returning event.tenant, event.id
)
update contribution set face = '', person_id = '' from cleared
where contribution.tenant = cleared.tenant and event = cleared.id
  and start >= $3::timestamptz - interval '1 hour';

-- name: delete_tags
-- The same for tags, which are search words too.
with cleared as (
  update event set tags = '', words = (
    select concat_ws(' ', {{attribute_words}}, class, event.camera, nullif(text, ''), description)
    from (select '' as tags) emptied)
  from unnest($1::text[], $2::text[]) each (tenant, camera)
  where event.tenant = each.tenant and event.camera = each.camera and start >= $3 and start < $4
    and coalesce(imported_at(each.tenant, each.camera, start) < $5, true)
    and tags <> ''
  returning event.tenant, event.id
)
update contribution set tags = '' from cleared
where contribution.tenant = cleared.tenant and event = cleared.id
  and start >= $3::timestamptz - interval '1 hour';

-- name: delete_dismissed
-- Takes captions, plates and tags from dismissed events, so that an undo brings none back.
update dismissed_contribution d set content = content - 'enrichments'
from unnest($1::text[], $2::text[]) each (tenant, camera)
where d.tenant = each.tenant and content->>'camera' = each.camera and start >= $3 and start < $4
    and coalesce(imported_at(each.tenant, each.camera, (content->>'first')::timestamptz) < $5, true)
    and content ? 'enrichments';

-- name: delete_embeddings
-- Deletes the embeddings of some cameras' pictures of [$3, $4).
delete from likeness using unnest($1::text[], $2::text[]) each (tenant, camera)
where likeness.tenant = each.tenant and likeness.camera = each.camera and start >= $3 and start < $4
    and coalesce(imported_at(each.tenant, each.camera, start) < $5, true);

-- name: delete_picture_checks
-- Deletes a vision model's answers about some cameras' pictures of [$3, $4).
delete from picture_check checked using unnest($1::text[], $2::text[]) each (tenant, camera)
where checked.tenant = each.tenant and checked.camera = each.camera and at >= $3 and at < $4
    and coalesce(imported_at(each.tenant, each.camera, at) < $5, true);

-- name: delete_window_pictures
-- Deletes the motion and the boxes of some cameras' windows of [$3, $4).
delete from window_pictures stored using unnest($1::text[], $2::text[]) each (tenant, camera)
where stored.tenant = each.tenant and stored.camera = each.camera and start >= $3 and start < $4
    and coalesce(imported_at(each.tenant, each.camera, start) < $5, true);

-- name: delete_rule_hits
-- Deletes some cameras' hits of [$3, $4). That of a lasting event stays, or it would be found again.
delete from rule_hit hit using unnest($1::text[], $2::text[]) each (tenant, camera)
where hit.tenant = each.tenant and hit.camera = each.camera and at >= $3 and at < $4
    and coalesce(imported_at(each.tenant, each.camera, at) < $5, true)
    and not exists (select from event where event.tenant = hit.tenant and id = hit.event);

-- name: delete_windows
-- Deletes some cameras' windows that began in [$3, $4) and ended before $5.
delete from window_state stored using unnest($1::text[], $2::text[]) each (tenant, camera)
where stored.tenant = each.tenant and stored.camera = each.camera and start >= $3 and start < $4
    and coalesce(imported_at(each.tenant, each.camera, start) < $5, true) and ends < $5;

-- name: delete_sums
-- Deletes some cameras' sums of the hours that ended in ($3, $4] and have no window left.
with hours as (
  delete from window_count sums using unnest($1::text[], $2::text[]) each (tenant, camera)
  where sums.tenant = each.tenant and sums.camera = each.camera
    and hour >= $3::timestamptz - interval '1 hour'
    and hour <= least($4::timestamptz, $5::timestamptz) - interval '1 hour'
    and not exists (select from camera_windows(each.tenant, each.camera, hour, hour + interval '1 hour'))
  returning sums.tenant, sums.camera, hour
)
delete from stage_count where (tenant, camera, hour) in (select * from hours);

-- name: expired_imports
-- For each day, the time of the footage that was imported in [$1, $2).
select min(start) as start_us, max(ends) as end_us from imported_range
where imported >= $1 and imported < $2 group by date_trunc('day', start, 'UTC');
