# SPDX-License-Identifier: Apache-2.0
"""Lightning finds Slurm by itself. This training ends only after it has been resumed from a checkpoint."""

import socket
import time

import pytorch_lightning
import torch


class Line(pytorch_lightning.LightningModule):
    def __init__(self):
        super().__init__()
        self.layer = torch.nn.Linear(1, 1)
        self.first_step = 0

    def configure_optimizers(self):
        return torch.optim.SGD(self.parameters(), lr=0.1)

    def on_train_start(self):
        self.first_step = self.global_step

    def training_step(self, batch):
        time.sleep(0.5)
        self.trainer.should_stop = 0 < self.first_step < self.global_step
        return torch.nn.functional.mse_loss(self.layer(batch), 3 * batch)


pytorch_lightning.Trainer(max_epochs=1000).fit(Line(), torch.utils.data.DataLoader(torch.rand(64, 1)))
print("\nresumed on", socket.gethostname())
