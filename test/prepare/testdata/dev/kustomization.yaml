namespace: shop
resources: [../base]
images:
- {name: app, newName: kluster.test/prepared, newTag: v1}
configMapGenerator:
- {name: settings, envs: [settings.txt]}
