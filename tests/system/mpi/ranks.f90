! SPDX-License-Identifier: Apache-2.0
! Each rank prints "RANK/SIZE". The executable names only the Fortran library of its MPI.
program ranks
  use mpi
  integer :: error, rank, count
  call mpi_init(error)
  call mpi_comm_rank(mpi_comm_world, rank, error)
  call mpi_comm_size(mpi_comm_world, count, error)
  print "(i0,a,i0)", rank, "/", count
  call mpi_finalize(error)
end program
