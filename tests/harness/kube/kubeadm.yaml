# What differs from kubeadm's defaults. cluster.py fills in the variables.
apiVersion: kubeadm.k8s.io/v1beta4
kind: ClusterConfiguration
kubernetesVersion: v$version
controlPlaneEndpoint: $address:6443
encryptionAlgorithm: ECDSA-P256 # RSA keys take seconds to generate
---
apiVersion: kubelet.config.k8s.io/v1beta1
kind: KubeletConfiguration
cgroupDriver: cgroupfs
failSwapOn: false
makeIPTablesUtilChains: false
# These two let it run without CAP_SYS_RESOURCE.
featureGates: {KubeletInUserNamespace: true}
oomScoreAdj: 0
# The host's disk may be almost full, and a deleted image cannot be pulled again.
evictionHard: {memory.available: "0%", nodefs.available: "0%", nodefs.inodesFree: "0%", imagefs.available: "0%"}
imageGCHighThresholdPercent: 100
# A changed ConfigMap still reaches each pod at a different time, but within 15 s instead of 90 s.
syncFrequency: 10s
