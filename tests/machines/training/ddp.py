# SPDX-License-Identifier: Apache-2.0
"""Each rank has data of its own: y = x on the first, and y = 3x on the second. Only together do they learn the slope 2."""

import socket

import torch

torch.distributed.init_process_group("gloo")
rank = torch.distributed.get_rank()
model = torch.nn.parallel.DistributedDataParallel(torch.nn.Linear(1, 1, bias=False))
optimizer = torch.optim.SGD(model.parameters(), lr=0.25)
x = torch.ones(1, 1)
for _ in range(20):
    optimizer.zero_grad()
    torch.nn.functional.mse_loss(model(x), (1 + 2 * rank) * x).backward()
    optimizer.step()
print(f"{socket.gethostname()} has learned {model.module.weight.item():.2f}")
torch.distributed.destroy_process_group()
