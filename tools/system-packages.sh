# Sourced by ./test: the programs of others that the tests play against. On Debian what is missing is installed.
system_packages() {
  wanted="ffmpeg gstreamer1.0-tools gstreamer1.0-plugins-base gstreamer1.0-plugins-good gstreamer1.0-plugins-bad
    gstreamer1.0-plugins-ugly gstreamer1.0-libav gir1.2-gst-rtsp-server-1.0 gir1.2-gst-plugins-base-1.0 python3-gi
    chromium chromium-headless-shell firefox-esr webkit2gtk-driver xvfb espeak-ng glib-networking caddy haproxy jq
    nginx-core libnginx-mod-rtmp openssl prometheus iproute2 nftables"
  # Without a compiler, the few tests that need one are skipped.
  [ "$(id -u)" != 0 ] || wanted="$wanted gcc g++"
  missing=""
  for package in $wanted; do
    dpkg-query -W -f '${Status}' "$package" 2>/dev/null | grep -q 'ok installed' || missing="$missing $package"
  done
  [ -z "$missing" ] && return 0
  if command -v apt-get >/dev/null && [ "$(id -u)" = 0 ]; then
    echo "installing system packages for the tests:$missing" >&2
    apt-get update -qq >&2
    # The tests start the proxies themselves; they must not become services of this machine.
    policy=/usr/sbin/policy-rc.d
    [ -e $policy ] || { printf '#!/bin/sh\nexit 101\n' >$policy; chmod +x $policy; ours=1; }
    # shellcheck disable=SC2086
    DEBIAN_FRONTEND=noninteractive apt-get install -y -qq --no-install-recommends $missing >/dev/null || failed=1
    [ -z "${ours:-}" ] || rm -f $policy
    [ -z "${failed:-}" ] || return 1
  else
    echo "the tests need these Debian packages:$missing" >&2
    echo "install them: sudo apt-get install$missing" >&2
    exit 1
  fi
}
