# SPDX-License-Identifier: Apache-2.0
"""Trains a small network with PyTorch's DistributedDataParallel. Each rank takes its share of the rows in ~/data.csv."""

import os
import pathlib
import pwd

import torch
from torch import distributed, nn

distributed.init_process_group("gloo")
rank, size = distributed.get_rank(), distributed.get_world_size()
home = pathlib.Path.home()
rows = torch.tensor([[float(value) for value in line.split(",")] for line in (home / "data.csv").read_text().split()])[rank::size]
torch.manual_seed(rank)
model = nn.parallel.DistributedDataParallel(nn.Sequential(nn.Linear(2, 16), nn.Tanh(), nn.Linear(16, 1)))
optimizer = torch.optim.SGD(model.parameters(), lr=0.2, momentum=0.9)
losses = []
for _ in range(200):
    optimizer.zero_grad()
    loss = nn.functional.mse_loss(model(rows[:, :2]), rows[:, 2:])
    loss.backward()
    optimizer.step()
    losses.append(loss.item())
weights = sum(one.sum().item() for one in model.parameters())
print("trained", rank, os.environ["SLURMD_NODENAME"], pwd.getpwuid(os.getuid()).pw_name, losses[0], losses[-1], weights, flush=True)
if rank == 0:
    torch.save(model.module.state_dict(), home / "model.pt")
distributed.destroy_process_group()
