# SPDX-License-Identifier: BSD-3-Clause
#
# guide-functions.sh: the commands of a document, run as they stand there;
# and machines of their own for them.
# Sourced after functions.sh.
#
# Commands are the blocks that are indented by four columns.  A comment above
# a block says where it is run:
#
#   <!-- at here -->          in a copy of the sources
#   <!-- at alone -->         there, with a network, processes and mounts of
#                             their own, all such blocks in one shell
#   <!-- at alpha beta -->    on both of these machines, one after the other
#   <!-- at kernel -->        on the client whose kernel has nbd
#   <!-- not run -->
#   <!-- alpha loses its power -->, <!-- alpha has its power again -->
#   <!-- a newer version was built -->
#
# A machine is a test host (tests/proxmox/boot-host.sh) on a switch, with a real
# systemd and sshd.  Its root folder is an overlay over this machine's, so
# installed files are gone when the test ends.

# code_of FILE HEADING: the indented lines below that heading.
code_of ()
{
  sed -n "/^##* $2\$/,/^##* [^R]/s/^    //p" "$1"
}

# section_of PAGE HEADING: prints that section of the manual, up to the next
# heading of any level.
section_of ()
{
  awk -v wanted="$2" '
    /^#+ / { inside = substr ($0, index ($0, " ") + 1) == wanted }
    inside { print; found = 1 }
    END { exit !found }' "docs/$1.md" || fail "$1.md has no section $2" >&2
}

# blocks_of_sections FOLDER PAGE#HEADING...: blocks_of these sections, in this
# order.
blocks_of_sections ()
{
  local section
  for section in "${@:2}"; do
    section_of "${section%%#*}" "${section#*#}"
  done > "$1.md"
  blocks_of "$1.md" "$1"
}

# blocks_of_guide FOLDER: the README's two nodes, docs/by-hand.md, which goes on
# from there, and a snapshot of that volume.  nbd-client needs a kernel with
# nbd; see test-kernel-guide.
blocks_of_guide ()
{
  {
    section_of ../README 'Two nodes and a proxy' |
      sed '/^<!-- needs the module nbd/,/^$/d'
    cat docs/by-hand.md
    section_of operate 'Take a snapshot'
  } > "$1.md"
  blocks_of "$1.md" "$1"
}

# blocks_of FILE FOLDER: each block becomes FOLDER/NUMBER with its commands
# and FOLDER/NUMBER.at with where it is run.
blocks_of ()
{
  mkdir "$2"
  awk -v folder="$2" '
    function open (where) {
      file = sprintf ("%s/%03d", folder, ++number)
      print where > (file ".at")
      close (file ".at")
      printf "" > file
      inside = 0
    }
    /^<!-- at .* -->$/ { sub (/^<!-- at /, ""); sub (/ -->$/, ""); open($0) }
    /^<!-- not run -->$/ { open("nowhere") }
    /^<!-- .* power.* -->$/ { open($2 " " $3); file = "" }
    /^<!-- a newer version was built -->$/ { open("newer version"); file = "" }
    /^    / {
      if (file == "") { print FILENAME ":" NR ": where?"; bad = 1; exit }
      inside = 1
      print substr ($0, 5) > file
    }
    /^[^ ]/ { if (inside) file = "" }
    END { exit bad }' "$1" || fail "a block of $1 does not say where it is run"
}

# -------------------------------------------------------------- machines

. tests/e2e/lib/etcd-functions.sh

hosts_dir=$dir/hosts
# shellcheck disable=SC2034 # make_host wants it
address=([alpha]=192.0.2.1 [beta]=192.0.2.2 [gamma]=192.0.2.3
  [delta]=192.0.2.4 [epsilon]=192.0.2.5)
boot_host=$PWD/tests/proxmox/boot-host.sh
declare -A init=()         # machine -> its first process

# prepare_machines NAME...: creates them, but does not boot them.  If they are
# set, $disk_mib is the size of each data disk, and $file_system is ext4 or xfs.
prepare_machines ()
{
  local name
  require_root
  require_command ip nft nsenter unshare /lib/systemd/systemd /usr/sbin/sshd \
    ssh "mkfs.${file_system:-ext4}"
  [ -e /dev/loop-control ] || skip 'no loop devices here'
  findmnt -t cgroup2 > /dev/null || skip 'no cgroup2 here'
  if [ ${#hosts[@]} -eq 0 ]; then
    make_switch
    at_exit remove_machines
  fi
  for name; do
    make_host "$name"
    tests/proxmox/disks.py create "$hosts_dir/$name" "${disk_mib:-65536}" \
      "${file_system:-ext4}"
    tests/proxmox/prepare-host.sh create "$hosts_dir/$name"
    tests/proxmox/prepare-host.sh trust "$hosts_dir/$name"
    echo "$name" > "$hosts_dir/$name/upper/name-of-machine"
  done
}

# make_machines NAME...: each is switched on.
make_machines ()
{
  local name
  prepare_machines "$@"
  for name; do
    boot_machine "$name"
  done
}

boot_machine ()
{
  local name=$1 here=$hosts_dir/$1 process
  "$boot_host" "$name" "$here" "$net-$name" > "$here/boot.out" 2>&1 \
    < /dev/null &
  process=$!
  pid[$name]=$process
  wait_for 120 "is_up $name || ! is_alive $process" && is_up "$name" ||
    fail "$name does not boot: $(cat "$here/boot.out")"
}

# is_up NAME: true when the machine has booted.  Sets init[NAME].
is_up ()
{
  local child=
  read -r child _ < "/proc/${pid[$1]}/task/${pid[$1]}/children" || true
  [ -e "/proc/$child/root/run/host-is-up" ] && init[$1]=$child
}

# journal_of NAME [ARGUMENT...]: prints the log of all boots, also if the
# machine is off.  The arguments are for journalctl.
journal_of ()
{
  journalctl -q --no-pager -D "$hosts_dir/$1/journal" "${@:2}"
}

# Runs after the machines were killed.
remove_machines ()
{
  local name cgroup
  for name in "${hosts[@]}"; do
    cgroup=$(findmnt -t cgroup2 -n -f -o TARGET)/$net-$name
    # For tests/run.sh.
    sed -n 's/^usage_usec/processor time of a host in us:/p' "$cgroup/cpu.stat"
    wait_for 20 "[ ! -d '$cgroup' ] || find '$cgroup' -depth -type d -delete"
    [ "$status" -eq 0 ] || [ "$status" -eq 77 ] || journal_of "$name" -n 25
    tests/proxmox/disks.py remove "$hosts_dir/$name"
  done
}

# shut_down NAME [SECONDS]: the machine must power off within SECONDS.
shut_down ()
{
  on_machine "$1" systemctl --no-block start poweroff.target
  wait_for "${2:-60}" "! is_alive ${pid[$1]}" ||
    fail "$1 does not shut down: $(on_machine "$1" systemctl list-jobs)"
  wait_nbdkit "$1" || true
  ip -n "$net-$1" link set dev eth0 down
}

# cut_power NAME...: these machines stop at the same moment, and send no last
# packet.  Their disks lose what was not synced.
cut_power ()
{
  local name machines=()
  for name; do
    ip -n "$net-$name" link set dev eth0 down
    machines+=("$hosts_dir/$name" "${init[$name]}")
  done
  tests/proxmox/disks.py cut "${machines[@]}" || fail "cannot cut the power"
  for name; do
    wait_nbdkit "$name" || true
  done
}

# sync_disks NAME...: what was written so far survives a power cut.  Use it for
# the test's own files, never after a command of duet.
sync_disks ()
{
  local name
  for name; do
    sync --file-system "$hosts_dir/$name"/{system,disk}
  done
}

give_power ()
{
  ip -n "$net-$1" link set dev eth0 up
  boot_machine "$1"
}

# on_machine NAME COMMAND...: as root, in its home; and only there, whatever
# went wrong before.
on_machine ()
{
  local name=$1 found
  shift
  read -r found < "/proc/${init[$name]}/root/name-of-machine" &&
    [ "$found" = "$name" ] || fail "no machine $name"
  nsenter --target "${init[$name]}" --mount --uts --ipc --net --pid --root \
    env -i -C /root HOME=/root LC_ALL=C DEBIAN_FRONTEND=noninteractive \
    PATH=/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin bash -c '
      read -r found < /name-of-machine && [ "$found" = "$0" ] && exec "$@"' \
    "$name" "$@" < /dev/null
}

# A stand-in for scp: into the home of root on that machine.
make_scp ()
{
  local name
  mkdir -p "$dir/bin"
  {
    echo '#!/bin/sh'
    echo 'for to; do :; done'
    echo 'case $to in'
    for name in "${!init[@]}"; do
      echo "root@$name:) to=/proc/${init[$name]}/root/root/ ;;"
    done
    echo '*) exit 1 ;; esac'
    echo '[ -e "${to%root/}name-of-machine" ] || exit 1'
    echo 'while [ $# -gt 1 ]; do cp "$1" "$to" || exit 1; shift; done'
  } > "$dir/bin/scp"
  chmod +x "$dir/bin/scp"
}

# What the last block has said, when the test has ended in it.
show_block ()
{
  [ "$status" -eq 0 ] || [ ! -s "${last_block:-}.out" ] ||
    tail -n 30 "$last_block.out"
}
before_kills show_block

# run_blocks FOLDER: all of them, in order.
run_blocks ()
{
  local block start_ms log
  exec {log}>&1
  for block in "$1"/???; do
    start_ms=$(now_ms)
    last_block=$block
    run_block "$block" "$(cat "$block.at")" > "$block.out" 2>&1 ||
      fail "$(echo "status $? at $(cat "$block.at"):"
              cat "$block")"
    echo "at $(cat "$block.at"): $(($(now_ms) - start_ms)) ms"
  done
}

# run_block FILE WHERE: with the status of the first command that fails.
run_block ()
{
  local name next
  case $2 in
    here) in_copy bash -e "$1" ;;
    alone)
      cat "$1" >> "$dir/alone"
      next=${1%???}$(printf %03d $((10#${1##*/} + 1)))
      [ "$(cat "$next.at" 2> /dev/null)" = alone ] || run_alone
      ;;
    kernel) run_kernel_block "$1" ;;
    nowhere) ;;
    'newer version') make_newer && after_newer ;;
    # They end the test themselves, with a message for its log.
    *' loses') cut_power "${2% *}" && after_cut >&"$log" 2>&1 ;;
    *' has') give_power "${2% *}" && after_return >&"$log" 2>&1 ;;
    *)
      for name in $2; do
        on_machine "$name" bash -e -c "$(cat "$1")" || return
        # On a real machine, the kernel writes these changes within a minute.
        ! grep -qE '^(install|systemctl enable) ' "$1" || sync_disks "$name"
      done
      ;;
  esac
}

# Packages are made of what is built already, and once for all tests.
in_copy ()
{
  mkdir -p "$dir/bin"
  ln -sf "$PWD/tests/tools/stand-in-make.sh" "$dir/bin/make"
  (cd "$dir/duet" && env -u MAKEFLAGS -u MAKELEVEL -u BUILD -u SAN -u CC \
    DEB_BUILD_OPTIONS=noautodbgsym DPKG_DEB_COMPRESSOR_LEVEL=0 PREBUILT=yes \
    PATH="$dir/bin:$PATH" "$@" < /dev/null)
}

# The packages again, with a higher version: what is installed is another file
# then, as after an upgrade.
make_newer ()
{
  local package version
  for package in "$dir"/duet/build/deb/*.deb; do
    rm -rf "$dir/newer"
    dpkg-deb -R "$package" "$dir/newer"
    version=$(sed -n 's/^Version: //p' "$dir/newer/DEBIAN/control")
    sed -i "s/$version/$version.1/" "$dir/newer/DEBIAN/control"
    rm "$package"
    dpkg-deb --root-owner-group -Znone -b "$dir/newer" "$package"
  done
  # Machines that had no power are others to the one that was there.
  make_scp
}

run_alone ()
{
  in_copy unshare --net --mount --pid --fork --kill-child --mount-proc \
    --propagation private bash -e -c \
    'ip link set lo up; . "$1"' - "$dir/alone"
}

# ask_proxy CODE: python with h, connected to the proxy on gamma.
ask_proxy ()
{
  nsenter --target "${init[gamma]}" --mount --net --pid --root \
    env -C / timeout 600 /usr/bin/python3 -c "
import nbd
h = nbd.NBD()
h.connect_unix('/run/duetproxy/disk.sock')
$1
h.shutdown()" < /dev/null
}

# write_cut, read_cut: something to look for, through the proxy.
write_cut ()
{
  ask_proxy 'h.pwrite (b"cut" * 4096, 12345); h.flush ()'
}

read_cut ()
{
  ask_proxy 'assert h.pread (3 * 4096, 12345) == b"cut" * 4096'
}

# copy_sources: $dir/duet, as built as what is here.
copy_sources ()
{
  mkdir "$dir/duet"
  cp -a Makefile LICENSE README.md nbdkit-plugin replicator include docs \
    tests bench "$dir/duet"
  mkdir -p build-deps
  ln -s "$PWD/build-deps" "$dir/duet/build-deps"
  # The objects know their sources by relative names; packages are made
  # somewhere else.
  mkdir "$dir/duet/build"
  ln -s "$BUILD"/* "$dir/duet/build/"
  rm -f "$dir/duet/build/deb"
  # Or what was built here would be linked again, for a later time.
  cp "$BUILD/version" "$dir/duet/version"
}
