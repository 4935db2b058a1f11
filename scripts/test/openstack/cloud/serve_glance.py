"""glance-api, after it has made its tables. Running all migrations would take seconds."""
from glance.cmd import api  # first, since it patches the standard library
from glance.common import config
from glance.db.sqlalchemy import api as database, models, models_metadef

config.parse_args()
models.register_models(database.get_engine())
models_metadef.register_models(database.get_engine())
config.CONF.clear()
api.main()
