-- The region that keeps the event. Such a row only refers to the event, so its label is empty.
alter table notification add column region text not null default '';
