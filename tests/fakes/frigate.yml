mqtt:
  host: broker
  password: hidden
record:
  enabled: true
  continuous:
    days: 3
  alerts:
    pre_capture: 15
    retain:
      days: 30
objects:
  track: [person, car, umbrella]
  filters:
    person:
      threshold: 0.75
go2rtc:
  streams:
    door:
      - ffmpeg:rtsp://admin:{FRIGATE_PASSWORD}@127.0.0.1:9/main#video=copy
      - ffmpeg:door#audio=opus
camera_groups:
  Outside:
    cameras: [Front_Door]
cameras:
  Front_Door:
    friendly_name: Haustür
    ffmpeg:
      inputs:
        - path: rtsp://admin:{FRIGATE_PASSWORD}@127.0.0.1:9/sub
          roles: [detect]
        - path: rtsp://127.0.0.1:8554/door?video
          roles: [record]
    onvif:
      host: 127.0.0.1
      port: 9
    detect:
      width: 640
      height: 480
    motion:
      mask: 0,0,1,0,1,0.2,0,0.2
    objects:
      filters:
        car:
          min_area: 3072
          mask:
            parked:
              coordinates: 0.4,0.5,0.6,0.5,0.6,0.7,0.4,0.7
    zones:
      porch:
        coordinates: 0,240,320,240,320,480
        objects: person
        loitering_time: 20
        inertia: 3
  courtyard:
    ffmpeg:
      inputs:
        - path: rtsp://user:hidden@127.0.0.1:9/yard
          roles: [detect, record]
