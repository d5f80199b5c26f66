"""Stands in for a storage driver whose volumes bind at first use, as those of most clouds do.

The scheduler chooses a node for a claim's first pod. The new volume is then usable only on the
nodes that have the same value of the label `topology`.
"""

import json

ZONAL = "topology.kubernetes.io/zone"
NODE_LOCAL = "kubernetes.io/hostname"
DRIVER = "troupe.test/volumes"


class Volumes:
    def __init__(self, cluster, topology):
        self.cluster, self.topology = cluster, topology
        self.home = cluster.home / "volumes"
        self._provisioned = set()

    def start(self):
        self.home.mkdir()
        self.cluster.kubectl("create", "-f-", text=json.dumps({
            "apiVersion": "storage.k8s.io/v1", "kind": "StorageClass", "provisioner": DRIVER,
            "volumeBindingMode": "WaitForFirstConsumer",
            "metadata": {"name": "late", "annotations": {
                "storageclass.kubernetes.io/is-default-class": "true"}}}))

    def _claim(self, name):
        return self.cluster.get(f"persistentvolumeclaims/{name}")

    def directory(self, claim):
        """A new claim of the same name has a new directory."""
        return self.home / self._claim(claim)["metadata"]["uid"]

    def location(self, claim):
        """The zone or the node of the claim's volume."""
        return self._location(self._claim(claim)["metadata"])

    def _location(self, metadata):
        node = metadata.get("annotations", {}).get("volume.kubernetes.io/selected-node")
        return node and self.cluster.get(f"/nodes/{node}")["metadata"]["labels"][self.topology]

    def provision(self):
        for claim in self.cluster.get("persistentvolumeclaims")["items"]:
            metadata, spec = claim["metadata"], claim["spec"]
            if metadata["uid"] in self._provisioned or not (location := self._location(metadata)):
                continue
            self._provisioned.add(metadata["uid"])
            self.cluster.call("POST", "/persistentvolumes", {
                "metadata": {"name": f"pv-{metadata['uid']}"},
                "spec": {"storageClassName": "late", "accessModes": spec["accessModes"],
                         "capacity": spec["resources"]["requests"],
                         "csi": {"driver": "troupe.test", "volumeHandle": metadata["uid"]},
                         "claimRef": {key: metadata[key] for key in ("name", "namespace", "uid")},
                         "nodeAffinity": {"required": {"nodeSelectorTerms": [{"matchExpressions": [
                             {"key": self.topology, "operator": "In", "values": [location]}]}]}}}})
