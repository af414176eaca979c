# SPDX-License-Identifier: Apache-2.0
# An array of two jobs, and two that are killed: one runs, and one waits. The template is the package's own, and a line that sbatch warns of.
suppressMessages(library(batchtools))
options(batchtools.verbose = FALSE, batchtools.progress = FALSE)
registry <- makeRegistry(file.dir = "registry", conf.file = NA)
writeLines(append(readLines(findTemplateFile("slurm-simple")), "#SBATCH --qos=long", after = 1), "slurm.tmpl")
registry$cluster.functions <- makeClusterFunctionsSlurm("slurm.tmpl", scheduler.latency = 0.1, fs.latency = 1)
resources <- list(walltime = 600, memory = 500, ncpus = 1)
ids <- batchMap(function(x) if (x < 4) x * x else Sys.sleep(1000), x = 2:5)

submitJobs(data.frame(job.id = 1:2, chunk = 1), resources = c(resources, chunks.as.arrayjobs = TRUE))
stopifnot(waitForJobs(1:2, sleep = 0.3))
cat(unlist(reduceResultsList(1:2)), fill = TRUE)

submitJobs(3:4, resources = modifyList(resources, list(ncpus = 4, partition = "short"))) # it has one such node
while (nrow(findRunning(3)) == 0) Sys.sleep(0.1)
cat(findRunning(3:4)$job.id, findQueued()$job.id, fill = TRUE)
cat(killJobs(4)$killed, killJobs(3)$killed, nrow(findQueued()), fill = TRUE)
