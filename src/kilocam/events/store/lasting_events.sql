-- name: drop_contribution
-- Deletes what an event has at one time.
delete from contribution
where tenant = $1 and camera = $2 and start = $3 and event = $4::text::uuid;

-- name: parcel_boxes
-- The places of a camera's parcel events of one state ($3) that end after a time, also of those
-- that a user has corrected or dismissed. None lasts a day.
select box from (
  select tenant, camera, start, sense, state, last, box from contribution
  union all
  select d.tenant, camera, d.start, sense, state, last, box
  from dismissed_contribution d, jsonb_populate_record(null::contribution, content)) stored
where tenant = $1 and camera = $2 and sense = 'seen' and state = $3 and last > $4
  and start > $4::timestamptz - interval '1 day';

-- name: reported_person
-- The camera's own detection of a person that ends nearest to the end of a range which it touches.
select event::text from contribution
where tenant = $1 and camera = $2 and sense = 'camera' and label = 'person'
  and start > $3::timestamptz - interval '1 hour' and first <= $4 and (last >= $3 or still)
order by last < $3, abs(extract(epoch from last - $4)) limit 1;
