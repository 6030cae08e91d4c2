-- Since when an output lists its events in `sent_event`; null until it does. Before that time it has
-- sent all events, whatever masks there were.
alter table stream_place add column listed_since timestamptz;
