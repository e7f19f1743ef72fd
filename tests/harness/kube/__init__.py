"""A real Kubernetes in private namespaces. See README.md."""
