-- name: first_sound_ranges
-- When each camera was first searched for sounds.
select camera, min(start) as start_us from sound_progress where tenant = $1 group by camera;

-- name: imported_microphones
-- The cameras without an address whose imported footage has audio. Nobody listens to them now.
select camera, min(start) as since_us, min(start) as until_us from sound_progress
where tenant = $1 and camera in (select id from camera where tenant = $1 and url = '')
group by camera;

-- name: all_cameras
-- Without the model for sounds, it is not known which cameras have a microphone.
select id as camera from camera where tenant = $1;

-- name: state_periods
-- The events of some cameras' boxes that began between $3 and $4, the newest first.
select id::text, camera, state_box, state, start as start_us, ends as end_us from event
where tenant = $1 and camera = any($2) and class = 'state' and start between $3 and $4
order by start desc;
