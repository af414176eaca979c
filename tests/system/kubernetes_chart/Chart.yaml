apiVersion: v2
name: diary
description: For the tests of Kubernetes. Each pod adds a line to a file in its claim when it starts, and serves that file.
version: 1.0.0
