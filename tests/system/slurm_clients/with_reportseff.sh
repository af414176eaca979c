#!/bin/sh
# SPDX-License-Identifier: Apache-2.0
# A job that fills half of its memory, one that is cancelled before it starts, and one that waits.
set -e
sbatch -Q -W -J measured --mem=100M -t 1 --wrap='python -c "
import time
held = b\"x\" * (45 << 20)
while time.process_time() < 1.1: pass"'
scancel "$(sbatch --parsable -H -J measured --wrap=true)"
waiting=$(sbatch --parsable -H -J measured --wrap=true)
reportseff --user "$(id -un)" --extra-args=--name=measured --parsable --format=State,TimeEff,CPUEff,MemEff > by-user.txt
scancel "$waiting"
awk -F'|' '$1 == "COMPLETED" { $2 = $2 > 0 && $2 < 100; $3 = $3 > 0; $4 = $4 >= 45 && $4 <= 100 } 1' by-user.txt
reportseff --parsable --format=JobName,State # of the output files in this folder
