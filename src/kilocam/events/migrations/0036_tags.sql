-- The words that enrichment plug-ins give an object, joined by spaces. All contributions of an event
-- have them, so that they stay when the event is rebuilt.
alter table contribution add column tags text not null default '';
alter table event add column tags text not null default '';
grant update (tags) on contribution, event to kilocam_app;
