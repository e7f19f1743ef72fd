package main

import (
	"encoding/binary"
	"fmt"
	"math/rand"
	"strconv"
	"strings"
)

// Parts of a pod. In a value, a random identifier follows each of them.
var podParts = []string{
	`"},"metadata":{"namespace":"production","generateName":"frontend-`,
	`","labels":{"app.kubernetes.io/name":"frontend","pod-template-hash":"`,
	`"},"ownerReferences":[{"apiVersion":"apps/v1","kind":"ReplicaSet","controller":true,"uid":"`,
	`"}],"managedFields":[{"manager":"kube-controller-manager","operation":"Update","time":"`,
	`","fieldsV1":{"f:status":{"f:conditions":{".":{},"f:lastProbeTime":{},"f:type":{}}},"k:`,
	`"}],"containers":[{"imagePullPolicy":"IfNotPresent","image":"registry.k8s.io/server@sha256:`,
	`","resources":{"limits":{"cpu":"500m","memory":"256Mi"}},"env":[{"name":"`,
	`"}],"volumeMounts":[{"mountPath":"/var/run/secrets/kubernetes.io/serviceaccount","name":"`,
	`"}],"tolerations":[{"key":"node.kubernetes.io/not-ready","effect":"NoExecute"}],"nodeName":"`,
	`","conditions":[{"type":"ContainersReady","status":"True","lastTransitionTime":"`,
	`"}],"containerStatuses":[{"ready":true,"restartCount":0,"containerID":"containerd://`,
	`","terminationMessagePath":"/dev/termination-log","serviceAccountName":"`,
}

// valueSource returns a function that makes the next value of -value bytes, as -content says.
func valueSource(random *rand.Rand) func() string {
	var extend func([]byte) []byte
	switch *content {
	case "constant":
		value := strings.Repeat("v", *valueSize)
		return func() string { return value }
	case "random":
		extend = func(value []byte) []byte { return binary.LittleEndian.AppendUint64(value, random.Uint64()) }
	case "kubernetes":
		extend = func(value []byte) []byte {
			return strconv.AppendUint(append(value, podParts[random.Intn(len(podParts))]...), random.Uint64(), 16)
		}
	default:
		exitOn(fmt.Errorf("unknown -content %s", *content))
	}
	var value []byte
	return func() string {
		for value = value[:0]; len(value) < *valueSize; {
			value = extend(value)
		}
		return string(value[:*valueSize])
	}
}
