// SPDX-License-Identifier: Apache-2.0
// The task for 2 fails once, and Nextflow submits it again.
process square {
    executor 'slurm'
    clusterOptions '--gpus=1'
    errorStrategy 'retry'

    input:
    val n

    output:
    stdout

    script:
    """
    [ $n-${task.attempt} != 2-1 ]
    echo ${n * n} on \$(hostname) in attempt ${task.attempt}
    """
}

workflow {
    square(Channel.of(1, 2, 3)).collectFile(name: 'squares.txt', storeDir: '.')
}
