# The configuration of the service `outrigger`. `outrigger config default` prints every setting with its default.
# After a change:
#
#     runuser -u outrigger -- outrigger check --config /etc/outrigger/outrigger.yaml
#     systemctl restart outrigger
#
# All ports are on loopback, and the web UI is at http://127.0.0.1:7070. Other addresses need tokens: see `outrigger token new --help`.

# The service may write only below /var/lib/outrigger. For data or backups elsewhere, add ReadWritePaths= by `systemctl edit outrigger`.
data_dir: /var/lib/outrigger/data
