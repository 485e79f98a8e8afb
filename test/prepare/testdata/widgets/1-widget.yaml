# This file sorts before the CRD and the Namespace that it needs.
apiVersion: kluster.test/v1
kind: Widget
metadata: {name: first, namespace: shop}
