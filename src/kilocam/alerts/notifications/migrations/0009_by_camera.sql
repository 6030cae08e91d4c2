-- Importance asks whether an event has caused a notification.
create index on notification (tenant, camera, at);
