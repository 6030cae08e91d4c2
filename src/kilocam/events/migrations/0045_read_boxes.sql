-- Where the plate, the face and the tags of an event were read: see `EventAttributes`.
alter table contribution add column read_boxes text not null default '';
alter table event add column read_boxes text not null default '';
grant update (read_boxes) on contribution, event to kilocam_app;
