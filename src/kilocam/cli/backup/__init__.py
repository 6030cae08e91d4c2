"""Makes backups of a running Kilocam, checks them, and restores them. Start at `contents.py`."""

from kilocam.cli.backup.contents import Backup, read_backup
from kilocam.cli.backup.copies import copy_footage
from kilocam.cli.backup.making import make_backup
from kilocam.cli.backup.restoring import restore_backup

__all__ = ["Backup", "copy_footage", "make_backup", "read_backup", "restore_backup"]
