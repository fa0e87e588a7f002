#!/usr/bin/env bash
# SPDX-License-Identifier: BSD-3-Clause
# duet-start builds the right command lines from /etc/duet/VOLUME.conf, whatever
# the file's encoding and spacing.  duetctl check prints them without starting
# anything.  An error is reported with its line number, and with exit status 78,
# so that systemd does not restart the unit.  This also holds for errors that
# only a plugin detects.
# shellcheck source=tests/e2e/lib/functions.sh
. "$(dirname "$0")/../lib/functions.sh"
. tests/e2e/lib/volume-functions.sh
. tests/e2e/lib/tls-functions.sh
require_command iconv

export DUET_CONF_DIR=$dir/conf DUET_NODE=alpha
mkdir "$dir/conf" "$dir/bin"
cat > "$dir/bin/nbdkit" << END
#!/usr/bin/env bash
for arg; do
  case \$arg in
    duet) arg=$DUET ;;
  esac
  args+=("\$arg")
done
exec env "${preload[*]}" "$NBDKIT" "\${args[@]}"
END
[ -n "${preload[*]}" ] || sed -i 's/env ""//' "$dir/bin/nbdkit"
chmod +x "$dir/bin/nbdkit"
ln -s "$BUILD/duetproxy" "$dir/bin/duetproxy"
two=$'node=alpha 192.0.2.1\nnode=beta 2001:db8::2'
open=$two$'\ninsecure=yes'

start ()
{
  PATH=$dir/bin:$PATH timeout 20 \
    replicator/packaging/systemd/duet-start.sh "$@" < /dev/null
}

# wrong ROLE TEXT MESSAGE: with the configuration TEXT, duet-start must print
# MESSAGE and exit with status 78.
wrong ()
{
  local status=0
  printf '%s\n' "$2" > "$dir/conf/bad.conf"
  start "$1" bad > "$dir/out" 2>&1 || status=$?
  [ "$status" = 78 ] || fail "$2: status $status: $(cat "$dir/out")"
  grep -qF -- "$3" "$dir/out" || fail "$2: $(cat "$dir/out")"
}
wrong node 'size' 'bad.conf:1: not KEY=VALUE'
wrong node "$two"$'\nlisten=:1' 'bad.conf:3: listen= comes from node='
wrong proxy "$two"$'\nlink-port=x' 'link-port=x: not a port'
wrong node $'node=x 192.0.2.1\nnode=y 192.0.2.2' 'this machine is alpha'
wrong proxy "$two"$'\nnbd-tls-psk=/none' 'bad.conf:3: nbd-tls-psk=/none: No'
wrong elephant "$two" usage
wrong node "$two"$'\nregion=3M' 'bad.conf:3: region=3M: must be a power'
wrong node "$two"$'\nhttp-expose=yes' 'node: http-expose=yes needs http='
wrong proxy "$two"$'\nproxy-connections=99' \
  'bad.conf:3: proxy-connections=99: must be 1 to 16'
# Errors that the plugins detect.
wrong node "$open"$'\narbiter=etcd\netcd=x' 'bad.conf:5: that is etcd=x'
wrong node "$open"$'\nbeat=1s\ndead=1s' 'bad.conf: correct it'
# Errors that the plugins detect later: an invalid key file, a link without TLS.
echo nothing > "$dir/key"
chmod 600 "$dir/key"
here=$'node=alpha 127.0.0.1\nnode=beta 127.0.0.2\nfile='$dir/x.img
here+=$'\ncontrol='$dir/x.ctl$'\nlink-port='${link_port[a]}
here+=$'\nnbd-port='${nbd_port[a]}
wrong node "$here"$'\ntls-psk='"$dir/key" 'line 1: write NAME:KEY'
new_psk "$dir/nbd.psk"
wrong node "${here/127.0.0.2/192.0.2.2}"$'\nnbd-tls-psk='"$dir/nbd.psk" \
  'the link has no TLS'

# The same configuration in plain form, and as saved on Windows.
printf '%s\n' '# comment' "$open" '' region=8M 'proxy-connections=2' \
  'nbdkit=-t4' > "$dir/conf/good.conf"
node='nbdkit -f -i 192.0.2.1 -p 10809 -t4 duet insecure=yes region=8M
file=/var/lib/duet/good.img control=/run/duet/good/control
listen=192.0.2.1:7100 peer=\[2001:db8::2\]:7100 '
proxy='duetproxy -f -U /run/duetproxy/good.sock
node=nbd://192.0.2.1:10809/ node=nbd://\[2001:db8::2\]:10809/
state=/var/lib/duetproxy/good.state connections=2 '
same ()
{
  [ "$(start --print node good)" = "${node//$'\n'/ }" ] ||
    fail "$1: $(start --print node good)"
  [ "$(start --print proxy good)" = "${proxy//$'\n'/ }" ] ||
    fail "$1: $(start --print proxy good)"
}
same plain
cp "$dir/conf/good.conf" "$dir/plain"
sed '1s/^/\xef\xbb\xbf/; s/=/ = /; s/8M/8 MiB  # large/; s/$/\r/' \
  "$dir/plain" > "$dir/conf/good.conf"
same 'from Windows'

# duetctl check starts nothing.
"$DUETCTL" check good > "$dir/out"
grep -q 'node alpha at 192.0.2.1, this machine' "$dir/out" ||
  fail "$(cat "$dir/out")"
grep -qF "region=8 MiB is taken as region=8M" "$dir/out" ||
  fail "$(cat "$dir/out")"
grep -qF "${node//$'\n'/ }" "$dir/out" || fail "$(cat "$dir/out")"
echo size=large > "$dir/conf/bad.conf"
status=0
"$DUETCTL" check > "$dir/out" 2>&1 || status=$?
[ "$status" = 1 ] || fail "check with one bad file: status $status"
grep -q 'good.conf: volume good' "$dir/out" || fail "$(cat "$dir/out")"

# pair.conf is checked, but is not shown as a volume.
echo "$open" > "$dir/conf/pair.conf"
"$DUETCTL" check pair > "$dir/out"
grep -q 'pair.conf: settings for all' "$dir/out" || fail "$(cat "$dir/out")"
! grep 'would run' "$dir/out" || fail 'pair.conf is shown as a volume'
echo beat=often >> "$dir/conf/pair.conf"
! "$DUETCTL" check pair > "$dir/out" 2>&1 || fail 'a wrong pair.conf passes'
grep -q 'beat=often' "$dir/out" || fail "$(cat "$dir/out")"
rm "$dir/conf/pair.conf"

# A node runs with key files that were saved on Windows.  It logs how it
# interprets a size with an ambiguous unit.
new_psk "$dir/link.psk"
new_psk "$dir/clean.psk"
(umask 077
 sed '1s/^/\xef\xbb\xbf/' "$dir/link.psk" > "$dir/link.txt"
 sed 's/$/ \r/' "$dir/clean.psk" > "$dir/nbd.txt")
printf '%s\n' 'node = alpha 127.0.0.1' 'node = beta 127.0.0.2' \
  "link-port = ${link_port[a]}" "nbd-port = ${nbd_port[a]}" 'size = 64 MB' \
  "file = '$dir/a b.img' # with a blank" "control = $dir/a.ctl" \
  "tls-psk = $dir/link.txt" "nbd-tls-psk = $dir/nbd.txt" \
  > "$dir/conf/disk.conf"
start node disk > "$dir/a.log" 2>&1 &
tracked+=($!)
wait_for 20 "'$DUETCTL' -s '$dir/a.ctl' status > '$dir/out' 2>&1" ||
  fail "$(cat "$dir/a.log")"
grep -q ', 64 MiB$' "$dir/out" || fail "$(cat "$dir/out")"
uri="nbds://duet@127.0.0.1:${nbd_port[a]}/?tls-psk-file=$dir/clean.psk"
PATH=/usr/bin:$PATH command nbdsh -c "h.set_opt_mode (True)
h.set_uri_allow_local_file (True)
h.connect_uri ('$uri')
assert h.get_tls_negotiated ()" || fail 'no TLS connection with the same key'
[ -e "$dir/a b.img" ] || fail 'the configured data file was not created'
grep -q 'disk.conf:5: size=64 MB is taken as size=64M' "$dir/a.log" ||
  fail "$(cat "$dir/a.log")"
