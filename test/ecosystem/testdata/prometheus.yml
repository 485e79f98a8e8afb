global: {scrape_interval: 10s}
scrape_configs:
- &kubelet
  job_name: kubelet
  kubernetes_sd_configs: [{role: node}]
  scheme: https
  tls_config: {ca_file: /var/run/secrets/kubernetes.io/serviceaccount/ca.crt}
  authorization: {credentials_file: /var/run/secrets/kubernetes.io/serviceaccount/token}
- <<: *kubelet
  job_name: cadvisor
  metrics_path: /metrics/cadvisor
- <<: *kubelet
  job_name: apiserver
  kubernetes_sd_configs: [{role: endpoints, namespaces: {names: [default]}}]
  relabel_configs: [{source_labels: [__meta_kubernetes_service_name], regex: kubernetes, action: keep}]
- <<: *kubelet
  job_name: controller-manager
  tls_config: {insecure_skip_verify: true} # its certificate is self-signed
  relabel_configs: [{source_labels: [__address__], regex: "(.+):10250", target_label: __address__, replacement: "$1:10257"}]
- <<: *kubelet
  job_name: scheduler
  tls_config: {insecure_skip_verify: true}
  relabel_configs: [{source_labels: [__address__], regex: "(.+):10250", target_label: __address__, replacement: "$1:10259"}]
- job_name: etcd
  kubernetes_sd_configs: [{role: node}]
  relabel_configs: [{source_labels: [__address__], regex: "(.+):10250", target_label: __address__, replacement: "$1:2381"}]
- job_name: kube-proxy
  kubernetes_sd_configs: [{role: node}]
  relabel_configs: [{source_labels: [__address__], regex: "(.+):10250", target_label: __address__, replacement: "$1:10249"}]
